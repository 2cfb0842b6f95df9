// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SavedText;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.env.ConfigTreePropertySource;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.core.env.EnumerablePropertySource;

/** A directory with one file for each setting ({@code configtree:}), as Docker and Kubernetes mount secrets. */
final class SecretFiles extends EnumerablePropertySource<Path> implements OriginLookup<String> {
    private final ConfigTreePropertySource files;

    SecretFiles(ConfigTreePropertySource files) {
        super(files.getName(), files.getSource());
        this.files = files;
    }

    @Override
    public String[] getPropertyNames() {
        return files.getPropertyNames();
    }

    @Override
    public @Nullable Object getProperty(String name) {
        ConfigTreePropertySource.Value value = files.getProperty(name);
        if (value == null) {
            return null;
        }
        try (InputStream in = value.getInputStream()) {
            return SavedText.value(SavedText.decode(in.readAllBytes())
                    .orElseThrow(() -> new KeptlogException(
                            ErrorCode.INVALID_CONFIGURATION,
                            "The file " + name + " in " + getSource() + " " + SavedText.UNREADABLE)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public @Nullable Origin getOrigin(String name) {
        return files.getOrigin(name);
    }
}
