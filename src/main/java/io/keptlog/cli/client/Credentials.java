// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.service.TokenService;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/**
 * @param header the value of the Authorization header
 * @param origin says where they came from, without the secret
 */
public record Credentials(String header, String origin) {
    public static Credentials token(String token, String source) {
        String advice = token.startsWith(TokenService.PREFIX)
                ? ""
                : " It is not a personal access token; create one with 'keptlog token create'.";
        return new Credentials("Bearer " + token, "The token came from " + source + "." + advice);
    }

    public static Credentials password(String username, String password, String source) {
        byte[] pair = (username + ":" + password).getBytes(StandardCharsets.UTF_8);
        return new Credentials(
                "Basic " + Base64.getEncoder().encodeToString(pair),
                "The user was " + username + ", and the password came from " + source + ".");
    }

    @Override
    public String toString() {
        return origin;
    }
}
