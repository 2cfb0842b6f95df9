// SPDX-License-Identifier: Apache-2.0
/** Where settings come from, and how they are read: files, environment variables and secret files. Spring calls these before any bean exists. */
@NullMarked
package io.keptlog.config.settings;

import org.jspecify.annotations.NullMarked;
