// SPDX-License-Identifier: Apache-2.0
/** Writes changes to the audit log. */
@NullMarked
package io.keptlog.http.audit;

import org.jspecify.annotations.NullMarked;
