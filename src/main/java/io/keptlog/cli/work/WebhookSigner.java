// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.SecretLine;
import io.keptlog.domain.SavedText;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/** The symmetric signatures of <a href="https://www.standardwebhooks.com">Standard Webhooks</a>. Immutable. */
final class WebhookSigner {
    static final String VARIABLE = "KEPTLOG_WEBHOOK_SECRET";
    private static final String ALGORITHM = "HmacSHA256";
    private static final int SECRET_MIN_BYTES = 24;
    private static final String HOW_TO_MAKE = " To make one: echo \"whsec_$(openssl rand -base64 32)\"";

    private final List<SecretKeySpec> keys = new ArrayList<>();

    /** @param secrets separated by spaces; there are two while a receiver changes from one to the other */
    WebhookSigner(String secrets, String source) throws Misuse {
        for (String secret : secrets.strip().split("\\s+", -1)) {
            byte[] key;
            try {
                key = Base64.getDecoder().decode(secret.replaceFirst("^whsec_", ""));
                keys.add(new SecretKeySpec(key, ALGORITHM));
            } catch (IllegalArgumentException e) {
                // Without the cause, which quotes a part of the secret.
                throw new Misuse("The secret in " + source + " must be whsec_ followed by base64." + HOW_TO_MAKE);
            }
            if (key.length < SECRET_MIN_BYTES) {
                Output.warn("the secret in " + source + " should have at least " + SECRET_MIN_BYTES + " random bytes.");
            }
        }
    }

    static WebhookSigner load(@Nullable Path file, Map<String, String> environment) throws IOException {
        if (file != null) {
            return new WebhookSigner(SecretLine.of(file).value(), file.toString());
        }
        String secret = SavedText.value(environment.getOrDefault(VARIABLE, ""));
        if (secret.isBlank()) {
            throw new Misuse("--post-to needs a secret in --secret-file or " + VARIABLE + "." + HOW_TO_MAKE);
        }
        return new WebhookSigner(secret, VARIABLE);
    }

    /** The value of the header webhook-signature. */
    String sign(String id, long epochSeconds, byte[] payload) {
        var signatures = new StringJoiner(" ");
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            for (SecretKeySpec key : keys) {
                mac.init(key);
                mac.update((id + "." + epochSeconds + ".").getBytes(UTF_8));
                signatures.add("v1," + Base64.getEncoder().encodeToString(mac.doFinal(payload)));
            }
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("Every Java runtime has " + ALGORITHM + ".", e);
        }
        return signatures.toString();
    }
}
