// SPDX-License-Identifier: Apache-2.0
/** Tasks, which are records that one process sends and another runs. Start with {@link io.keptlog.client.tasks.Task}. */
@NullMarked
package io.keptlog.client.tasks;

import org.jspecify.annotations.NullMarked;
