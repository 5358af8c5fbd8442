// SPDX-License-Identifier: Apache-2.0
/** How the starter reports that it will not start an application: each cause with its fix. */
@NullMarked
package io.monolock.spring.checks.refusal;

import org.jspecify.annotations.NullMarked;
