// SPDX-License-Identifier: Apache-2.0
/** Inboxes: secret URLs that send to one topic. */
@NullMarked
package io.keptlog.service.inboxes;

import org.jspecify.annotations.NullMarked;
