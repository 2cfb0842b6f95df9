// SPDX-License-Identifier: Apache-2.0
/** Use cases and background work, with a package for each feature; this one has what they share. Knows no HTTP, JSON or files. */
@NullMarked
package io.keptlog.service;

import org.jspecify.annotations.NullMarked;
