// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.codec.StringCodec;
import io.netty.buffer.ByteBufUtil;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * UTF-8 with an exact size, which lets Lettuce write each argument straight into the command's
 * buffer. With an estimated size, it allocates a temporary buffer per argument.
 */
public final class ExactUtf8Codec extends StringCodec {

  public static final ExactUtf8Codec INSTANCE = new ExactUtf8Codec();

  private ExactUtf8Codec() {
    super(StandardCharsets.UTF_8);
  }

  @Override
  public int estimateSize(@Nullable Object text) {
    return text instanceof CharSequence chars ? ByteBufUtil.utf8Bytes(chars) : 0;
  }

  @Override
  public boolean isEstimateExact() {
    return true;
  }
}
