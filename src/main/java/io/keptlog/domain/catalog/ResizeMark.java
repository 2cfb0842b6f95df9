// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

/**
 * Closes a topic to sends while its number of partitions is being changed. That change removes the mark.
 *
 * @param id random, and the same in both phases of one resize
 * @param atMillis the Unix time at which the topic was closed
 * @param counting false while the sends that had begun may still finish, and true once the jobs may have been counted
 */
public record ResizeMark(long id, long atMillis, boolean counting) {
    public ResizeMark whileCounting() {
        return new ResizeMark(id, atMillis, true);
    }
}
