// SPDX-License-Identifier: Apache-2.0
/** The figures of each task of a queue. Each server counts in memory, and a question adds up the counts of all brokers. */
@NullMarked
package io.keptlog.service.figures;

import org.jspecify.annotations.NullMarked;
