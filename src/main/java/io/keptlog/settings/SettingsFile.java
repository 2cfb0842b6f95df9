// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.env.PropertySourceInfo;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.boot.origin.OriginTrackedValue;
import org.springframework.core.env.MapPropertySource;

/** The settings of one document in a file. Each value knows its line. */
final class SettingsFile extends MapPropertySource implements OriginLookup<String>, PropertySourceInfo {
    private final String path;

    SettingsFile(String name, String path, Map<String, Object> values) {
        super(name, values);
        this.path = path;
    }

    String path() {
        return path;
    }

    @Override
    public @Nullable Object getProperty(String name) {
        Object value = super.getProperty(name);
        return value instanceof OriginTrackedValue tracked ? tracked.getValue() : value;
    }

    @Override
    public @Nullable Origin getOrigin(String name) {
        return Origin.from(super.getProperty(name));
    }

    @Override
    public boolean isImmutable() {
        return true;
    }
}
