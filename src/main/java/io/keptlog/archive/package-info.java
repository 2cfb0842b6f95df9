// SPDX-License-Identifier: Apache-2.0
/**
 * Continuous backup of a server or a cluster to an S3 bucket or a directory, and its restore.
 * {@link io.keptlog.archive.Archiver} runs in the server, or in the one broker that
 * {@link io.keptlog.archive.BrokerArchive} chooses; the commands use {@code restore} and
 * {@link io.keptlog.archive.ArchiveCheck}. docs/reference/archive.md says what it promises.
 */
@NullMarked
package io.keptlog.archive;

import org.jspecify.annotations.NullMarked;
