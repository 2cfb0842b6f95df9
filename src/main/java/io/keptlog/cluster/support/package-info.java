// SPDX-License-Identifier: Apache-2.0
/** What all packages of the cluster use: its errors, and an executor for urgent work. */
@NullMarked
package io.keptlog.cluster.support;

import org.jspecify.annotations.NullMarked;
