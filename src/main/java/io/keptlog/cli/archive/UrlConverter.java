// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.archive;

import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.domain.SavedText;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads the URL of an archive. */
final class UrlConverter implements ITypeConverter<ArchiveUrl> {
    static final String HELP =
            "file:///path, or s3://bucket/prefix with ?endpoint=https://host:port for other stores than AWS.";

    @Override
    public ArchiveUrl convert(String text) {
        try {
            return ArchiveUrl.parse(SavedText.value(text));
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException("The URL " + e.getMessage() + ".");
        }
    }
}
