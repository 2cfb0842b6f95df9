// SPDX-License-Identifier: Apache-2.0
/** Inboxes and read links: URLs for callers that cannot send credentials. */
@NullMarked
package io.keptlog.http.inboxes;

import org.jspecify.annotations.NullMarked;
