// SPDX-License-Identifier: Apache-2.0
/** Jobs on a schedule: their times, their settings, and the scheduler that stores one job for each time. */
@NullMarked
package io.keptlog.service.schedules;

import org.jspecify.annotations.NullMarked;
