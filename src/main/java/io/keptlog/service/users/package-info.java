// SPDX-License-Identifier: Apache-2.0
/** Users and their tokens. */
@NullMarked
package io.keptlog.service.users;

import org.jspecify.annotations.NullMarked;
