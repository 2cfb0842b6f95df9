// SPDX-License-Identifier: Apache-2.0
/** What workers ask of a group that shares work, and what they are told. */
@NullMarked
package io.keptlog.domain.claims;

import org.jspecify.annotations.NullMarked;
