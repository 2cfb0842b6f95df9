// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.storage.file.FileLayer.StoreFile;
import java.nio.file.Path;

/**
 * The next segment's file under its temporary name: allocated, but without a header.
 *
 * @param file the descriptor that frames will be written through
 */
record PreparedSegment(Path path, StoreFile file, SegmentSpace space) {}
