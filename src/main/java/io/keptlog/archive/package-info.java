// SPDX-License-Identifier: Apache-2.0
/**
 * The second place of a single node. {@link io.keptlog.archive.Archiver} runs in the server; the commands use {@code restore} and
 * {@link io.keptlog.archive.ArchiveCheck}. docs/backup.md says what it promises.
 */
@NullMarked
package io.keptlog.archive;

import org.jspecify.annotations.NullMarked;
