// SPDX-License-Identifier: Apache-2.0
/** Brings a group's options and schedules in line with what the code of its workers declares. */
@NullMarked
package io.keptlog.service.declarations;

import org.jspecify.annotations.NullMarked;
