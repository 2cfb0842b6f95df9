// SPDX-License-Identifier: Apache-2.0
/** Streams, topics, partitions and their options. */
@NullMarked
package io.keptlog.service.catalog;

import org.jspecify.annotations.NullMarked;
