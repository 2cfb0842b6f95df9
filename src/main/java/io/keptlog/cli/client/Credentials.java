// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.client.KeptlogClient;
import io.keptlog.service.users.TokenService;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.function.Supplier;

/**
 * @param header the value of the Authorization header
 * @param origin says where they came from, without the secret
 * @param isFixed whether nothing can replace them while the command runs
 */
public record Credentials(String header, String origin, boolean isFixed) {
    /** For the few requests that need no login. */
    static final Credentials NONE = new Credentials("", "No credentials were sent.", true);

    public static Credentials token(String token, String source) {
        // The token of an outside issuer is a JWT.
        String advice = token.startsWith(TokenService.PREFIX) || token.startsWith("eyJ")
                ? ""
                : " It is not a personal access token; create one with 'keptlog token create'.";
        return new Credentials("Bearer " + token, "The token came from " + source + "." + advice, false);
    }

    public static Credentials password(String username, String password, String source) {
        byte[] pair = (username + ":" + password).getBytes(StandardCharsets.UTF_8);
        return new Credentials(
                "Basic " + Base64.getEncoder().encodeToString(pair),
                "The user was " + username + ", and the password came from " + source + ".",
                false);
    }

    public Credentials fixed() {
        return new Credentials(header, origin, true);
    }

    /** Gives the library credentials whose secret may change, but not their kind or user. */
    static void apply(Supplier<Credentials> current, KeptlogClient.Builder library) {
        Credentials now = current.get();
        if (!now.header.startsWith("Bearer ")) {
            library.password(now.userAndPassword()[0], () -> current.get().userAndPassword()[1]);
        } else if (now.isFixed) {
            library.token(now.secret());
        } else {
            library.token(() -> current.get().secret());
        }
    }

    String secret() {
        return header.substring(header.indexOf(' ') + 1);
    }

    private String[] userAndPassword() {
        return new String(Base64.getDecoder().decode(secret()), StandardCharsets.UTF_8).split(":", 2);
    }

    @Override
    public String toString() {
        return origin;
    }
}
