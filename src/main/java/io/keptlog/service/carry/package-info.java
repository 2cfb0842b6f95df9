// SPDX-License-Identifier: Apache-2.0
/**
 * Lets a job that waits keep only itself (docs/adr/0200). {@link io.keptlog.service.carry.Carrier} copies such messages into a partition's carry log before
 * retention deletes their segments, and {@link io.keptlog.service.carry.CarryCleaner} drops them when nobody needs them any more.
 */
@NullMarked
package io.keptlog.service.carry;

import org.jspecify.annotations.NullMarked;
