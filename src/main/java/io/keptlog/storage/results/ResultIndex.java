// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.results;

/**
 * The entry to the tree in a {@link ResultLog}. The group stores it with its claims, so the log's later messages, such as
 * those of a write that has failed, are never found.
 *
 * @param root the position of the root node in the log, or {@link IndexNode#NONE}
 * @param height the level of the root node. Results are at level 0
 * @param endOffset only the jobs before this offset have valid entries in the tree
 * @param trustedFrom no result from this position on has been withdrawn, so {@link IndexRepair} may use them all. It is
 *     {@link Long#MAX_VALUE} if there is no such position
 * @param labelledFrom the results from this position on need no message, because they have a label or their message was
 *     gone already. It is {@link Long#MAX_VALUE} if there is no such position
 */
public record ResultIndex(long root, int height, long endOffset, long trustedFrom, long labelledFrom) {
    public static final ResultIndex EMPTY = new ResultIndex(IndexNode.NONE, 1, 0);

    public ResultIndex(long root, int height, long endOffset) {
        this(root, height, endOffset, Long.MAX_VALUE, Long.MAX_VALUE);
    }

    public boolean hasLabels() {
        return labelledFrom != Long.MAX_VALUE;
    }

    /** Returns the same index, for a log whose results have labels from this position on at the latest. */
    ResultIndex withLabelsFrom(long position) {
        return new ResultIndex(root, height, endOffset, trustedFrom, Math.min(labelledFrom, position));
    }

    /** Returns the index without the jobs from this offset on, whose offsets a recovery has given to new messages. */
    public ResultIndex cutAt(long logEnd) {
        return new ResultIndex(root, height, Math.min(endOffset, logEnd), Long.MAX_VALUE, labelledFrom);
    }

    /** Returns the same index, but no result that is in the log so far may be found except through the tree. */
    public ResultIndex untrusted() {
        return new ResultIndex(root, height, endOffset, Long.MAX_VALUE, labelledFrom);
    }
}
