// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.LockException;
import jakarta.ws.rs.core.Response;
import org.jboss.resteasy.reactive.server.ServerExceptionMapper;

public class LockErrors {
  @ServerExceptionMapper
  public Response onLockError(LockException error) {
    return Response.status(error.httpStatus()).build();
  }
}
