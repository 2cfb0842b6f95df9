// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records of a journal, as opaque bytes. A snapshot and all records after it describe the moment of the last record.
 *
 * @param snapshot its parts; null when the records continue those that the reader has already
 */
public record JournalChanges(@Nullable List<byte[]> snapshot, List<byte[]> records) {}
