// SPDX-License-Identifier: Apache-2.0
/**
 * Idempotent producers: decides whether a batch is new, a retry or out of order, for files and ledgers alike. {@link
 * io.keptlog.storage.producer.ProducerStates} has all producers of a partition, and {@link io.keptlog.storage.producer.ProducerState} decides
 * for one of them. Does no I/O.
 */
@NullMarked
package io.keptlog.storage.producer;

import org.jspecify.annotations.NullMarked;
