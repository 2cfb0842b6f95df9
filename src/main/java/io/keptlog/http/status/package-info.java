// SPDX-License-Identifier: Apache-2.0
/** What the server says about itself: health, durability, losses and usage. */
@NullMarked
package io.keptlog.http.status;

import org.jspecify.annotations.NullMarked;
