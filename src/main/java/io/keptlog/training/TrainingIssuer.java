// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.RSASSASigner;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jose.jwk.gen.RSAKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Map;

/** The outside issuer of a {@link TrainingRun}. The servers read its key from a file, so nobody calls its URL. */
final class TrainingIssuer {
    private static final String URL = "https://training.invalid";
    private static final String NAME = "training";

    private final RSAKey key;
    private final Path keys;

    TrainingIssuer(Path directory) throws IOException, JOSEException {
        key = new RSAKeyGenerator(RSAKeyGenerator.MIN_KEY_SIZE_BITS).generate();
        keys = Files.writeString(directory.resolve("keys.json"), new JWKSet(key.toPublicJWK()).toString());
    }

    List<String> settings() {
        String prefix = "--keptlog.issuers." + NAME;
        return List.of(prefix + ".url=" + URL, prefix + ".audience=" + NAME, prefix + ".keys-file=" + keys);
    }

    /** Returns a token of the new user, who may produce and poll. */
    String createUser(String url, String rootLogin) throws IOException, InterruptedException, JOSEException {
        var _ = TrainingClient.post(
                url + "/users",
                rootLogin,
                Map.of(
                        "username", NAME,
                        "permissions", Map.of("global", Map.of("send_messages", true, "poll_messages", true)),
                        "identities", List.of(Map.of("issuer", NAME, "claims", Map.of("sub", NAME)))));
        var token = new SignedJWT(
                new JWSHeader(JWSAlgorithm.RS256),
                new JWTClaimsSet.Builder()
                        .issuer(URL)
                        .audience(NAME)
                        .subject(NAME)
                        .expirationTime(Date.from(Instant.now().plus(Duration.ofDays(1))))
                        .build());
        token.sign(new RSASSASigner(key));
        return token.serialize();
    }
}
