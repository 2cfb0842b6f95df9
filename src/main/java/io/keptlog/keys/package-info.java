// SPDX-License-Identifier: Apache-2.0
/** Loads and renews certificates, the keys of outside issuers, and the signing keys of a cluster. */
@NullMarked
package io.keptlog.keys;

import org.jspecify.annotations.NullMarked;
