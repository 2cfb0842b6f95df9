// SPDX-License-Identifier: Apache-2.0
/** What a server can tell about the workers of a group: who they are, and why their jobs have failed. No job depends on any of it. */
@NullMarked
package io.keptlog.service.workers;

import org.jspecify.annotations.NullMarked;
