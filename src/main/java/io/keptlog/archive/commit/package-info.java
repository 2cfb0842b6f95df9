// SPDX-License-Identifier: Apache-2.0
/** Writes an archive: uploads, commits, repacking and clean-up. Starts no threads of its own; {@code Archiver} decides when. */
@NullMarked
package io.keptlog.archive.commit;

import org.jspecify.annotations.NullMarked;
