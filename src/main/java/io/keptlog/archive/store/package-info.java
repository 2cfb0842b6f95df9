// SPDX-License-Identifier: Apache-2.0
/** Places that keep named objects: a directory, or a bucket with S3's API. They know nothing of what the objects contain. */
@NullMarked
package io.keptlog.archive.store;

import org.jspecify.annotations.NullMarked;
