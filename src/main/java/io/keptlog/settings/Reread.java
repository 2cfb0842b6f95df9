// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import org.springframework.core.env.PropertySource;

/** A source of settings that Keptlog reads differently from Spring. */
interface Reread {
    /** The source as Spring reads it, and as earlier releases did. {@link FormerDataDirectory} finds their data with it. */
    PropertySource<?> literal();
}
