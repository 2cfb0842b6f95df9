// SPDX-License-Identifier: Apache-2.0
/** What an archive contains, and how it is read. docs/formats.md describes the objects. The names of record components here are stored. */
@NullMarked
package io.keptlog.archive.format;

import org.jspecify.annotations.NullMarked;
