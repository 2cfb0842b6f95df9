// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.util.function.Supplier;

/** Sends the application's token with each request. */
record TokenLogin(Supplier<String> token) implements Authenticator {
    /** A token from a file often has a line end or a byte order mark. The JDK would quote a bad one in its error. */
    static String checked(String token) {
        String bare = token.replace("\uFEFF", "").strip();
        Require.that(
                !bare.isEmpty() && bare.chars().allMatch(c -> c > ' ' && c <= '~'),
                "A token must be one word of printable ASCII characters.");
        return bare;
    }

    @Override
    public Answer send(Request request, Server server) throws IOException, InterruptedException {
        String current;
        try {
            current = checked(token.get());
        } catch (RuntimeException e) {
            throw new LoginFailed(new IOException("the supplier of the token failed with " + e, e));
        }
        return server.exchange(request, "Bearer " + current);
    }

    @Override
    public String origin() {
        return "The client used a token.";
    }
}
