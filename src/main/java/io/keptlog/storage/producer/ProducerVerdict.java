// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

/**
 * What to do with a batch.
 *
 * @param oldMessages how many of its first messages are in the log already. Append only the rest
 * @param baseOffset offset of the first message if all are in the log, otherwise −1
 * @param endOffset exclusive; −1 if not all are in the log. If the range is longer than the batch, it contains other messages as well
 * @param epoch the log's epoch when the last of them was written; −1 if not all are in the log
 */
public record ProducerVerdict(int oldMessages, long baseOffset, long endOffset, long epoch) {
    static final ProducerVerdict NEW = new ProducerVerdict(0, -1, -1, -1);

    static ProducerVerdict partlyOld(int oldMessages) {
        return new ProducerVerdict(oldMessages, -1, -1, -1);
    }

    /** Whether to append the whole batch. */
    public boolean isNew() {
        return oldMessages == 0;
    }

    /** Whether the whole batch is in the log already. */
    public boolean isDuplicate() {
        return endOffset >= 0;
    }
}
