// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Where an archive is. The server and the commands take the same URL, which never contains credentials. */
public sealed interface ArchiveUrl {
    /** Sends no request and touches no file. */
    ObjectStore open() throws IOException;

    /** {@code file:///path}. */
    record Directory(Path path) implements ArchiveUrl {
        @Override
        public ObjectStore open() {
            return new DirectoryStore(path);
        }
    }

    /**
     * {@code s3://bucket/prefix?endpoint=…&region=…&path-style=…}.
     *
     * @param prefix empty, or ends with a slash
     * @param endpoint null for AWS
     */
    record Bucket(
            String name,
            String prefix,
            @Nullable URI endpoint,
            @Nullable String region,
            boolean pathStyle) implements ArchiveUrl {
        @Override
        public ObjectStore open() throws IOException {
            return S3Store.open(this);
        }
    }

    /** @throws IllegalArgumentException its message completes "The URL …", and does not repeat the URL, which may contain a secret */
    static ArchiveUrl parse(String text) {
        URI uri;
        try {
            uri = new URI(text.strip().replace(" ", "%20"));
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException("is not valid: " + e.getReason());
        }
        if (uri.getRawFragment() != null) {
            throw new IllegalArgumentException("must not contain #; write it as %23");
        }
        return switch (String.valueOf(uri.getScheme()).toLowerCase(Locale.ROOT)) {
            case "file" -> directory(uri);
            case "s3" -> bucket(uri);
            default ->
                throw new IllegalArgumentException("must look like file:///mnt/nas/keptlog or s3://bucket/prefix");
        };
    }

    private static ArchiveUrl directory(URI uri) {
        if (uri.isOpaque() || uri.getRawAuthority() != null || uri.getRawQuery() != null) {
            throw new IllegalArgumentException(
                    "must have three slashes and an absolute path, as in file:///mnt/nas/keptlog");
        }
        return new Directory(Path.of(uri.getPath()).normalize());
    }

    private static ArchiveUrl bucket(URI uri) {
        String name = uri.getRawAuthority();
        if (name == null || !name.matches("[A-Za-z0-9._-]+") || uri.getPath().contains("@")) {
            throw new IllegalArgumentException(
                    "must begin with s3:// and the name of a bucket. Credentials go into AWS_ACCESS_KEY_ID and"
                            + " AWS_SECRET_ACCESS_KEY, and the address of the store into ?endpoint=https://host:port");
        }
        var prefix = new StringBuilder();
        for (String part : uri.getPath().split("/")) {
            if (part.equals(".") || part.equals("..")) {
                throw new IllegalArgumentException("must not have . or .. in its prefix");
            }
            prefix.append(part.isEmpty() ? "" : part + "/");
        }
        Map<String, String> options = options(uri.getQuery());
        URI endpoint = options.containsKey("endpoint") ? endpoint(options.get("endpoint")) : null;
        String pathStyle = options.getOrDefault("path-style", String.valueOf(endpoint != null));
        if (!pathStyle.matches("(?i)true|false")) {
            throw new IllegalArgumentException("must have path-style=true or path-style=false");
        }
        return new Bucket(name, prefix.toString(), endpoint, options.get("region"), Boolean.parseBoolean(pathStyle));
    }

    private static Map<String, String> options(@Nullable String query) {
        Map<String, String> options = new HashMap<>();
        for (String option : query == null || query.isEmpty() ? new String[0] : query.split("&")) {
            String[] pair = option.split("=", 2);
            String name = pair[0].replace('_', '-');
            if (!Set.of("endpoint", "region", "path-style").contains(name)
                    || pair.length < 2
                    || pair[1].isBlank()
                    || options.put(name, pair[1]) != null) {
                throw new IllegalArgumentException(
                        "may have the options endpoint, region and path-style, each once and with a value");
            }
        }
        return options;
    }

    private static URI endpoint(String text) {
        if (!text.matches("(?i)https?://[\\w.:\\[\\]-]+(/[\\w./-]*)?")) {
            throw new IllegalArgumentException("must have an endpoint such as https://host:9000, without credentials");
        }
        return URI.create(text);
    }
}
