// SPDX-License-Identifier: Apache-2.0
/** The request in which code declares a group's options, tasks and schedules. */
@NullMarked
package io.keptlog.http.declarations;

import org.jspecify.annotations.NullMarked;
