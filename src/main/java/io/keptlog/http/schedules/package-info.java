// SPDX-License-Identifier: Apache-2.0
/** The routes of schedules. */
@NullMarked
package io.keptlog.http.schedules;

import org.jspecify.annotations.NullMarked;
