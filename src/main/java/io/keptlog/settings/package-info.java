// SPDX-License-Identifier: Apache-2.0
/** The settings and their checks, and how they are read from files, environment variables and secret files. */
@NullMarked
package io.keptlog.settings;

import org.jspecify.annotations.NullMarked;
