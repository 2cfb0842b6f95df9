// SPDX-License-Identifier: Apache-2.0
/** Consumer groups: claims, dead letters and lag. */
@NullMarked
package io.keptlog.http.groups;

import org.jspecify.annotations.NullMarked;
