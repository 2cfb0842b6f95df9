// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import static io.keptlog.service.identity.IssuerClient.DOCUMENT_MAX_BYTES;

import io.keptlog.domain.Proxies;
import io.keptlog.domain.SavedText;
import io.keptlog.service.identity.Issuer;
import io.keptlog.service.identity.IssuerClient;
import io.keptlog.settings.KeptlogProperties;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Gets an issuer's keys by OpenID Connect Discovery, or from a file. Certificates and files are read anew each time, and no redirect is followed. */
public final class KeyFetcher implements Issuer.KeySource {
    private final KeptlogProperties.TrustedIssuer settings;
    private final IssuerClient issuer;
    private volatile @Nullable String tokenEndpoint;

    /** @param tls null for the certificates of the Java runtime */
    public KeyFetcher(KeptlogProperties.TrustedIssuer settings, Proxies proxies, @Nullable Supplier<SSLContext> tls) {
        this.settings = settings;
        this.issuer = new IssuerClient(settings.url(), proxies, tls);
    }

    @Override
    public String fetch() throws IOException {
        if (settings.keysFile() != null) {
            return read(settings.keysFile());
        }
        // Kubernetes serves its keys under another name than its discovery, and wants the token for both.
        Map<String, String> headers = headers();
        JsonNode discovery = issuer.discover(headers);
        tokenEndpoint = issuer.findEndpoint(discovery, "token_endpoint");
        return issuer.get(issuer.endpoint(discovery, "jwks_uri"), headers);
    }

    @Override
    public @Nullable String tokenEndpoint() {
        return tokenEndpoint;
    }

    private Map<String, String> headers() throws IOException {
        if (settings.tokenFile() == null) {
            return Map.of();
        }
        String token = read(settings.tokenFile()).strip();
        // The JDK would quote a bad one in its error.
        if (!token.matches("\\p{Graph}+")) {
            throw new IOException(settings.tokenFile() + " must contain a token and nothing else.");
        }
        return Map.of("Authorization", "Bearer " + token);
    }

    private static String read(Path file) throws IOException {
        byte[] bytes;
        try (InputStream in = Files.newInputStream(file)) {
            bytes = in.readNBytes(DOCUMENT_MAX_BYTES + 1);
        } catch (IOException e) {
            throw new IOException(file + " cannot be read: " + e, e);
        }
        if (bytes.length > DOCUMENT_MAX_BYTES) {
            throw new IOException(file + " has more than " + DOCUMENT_MAX_BYTES + " bytes.");
        }
        return SavedText.decode(bytes).orElseThrow(() -> new IOException(file + " " + SavedText.UNREADABLE));
    }
}
