// SPDX-License-Identifier: Apache-2.0
/** One Spring configuration for each feature and for each store. {@link io.keptlog.config.ServerConfiguration} lists the features. */
@NullMarked
package io.keptlog.config;

import org.jspecify.annotations.NullMarked;
