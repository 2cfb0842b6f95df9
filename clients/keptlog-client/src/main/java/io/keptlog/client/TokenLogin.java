// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.RenewableToken;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.function.Supplier;

/** Sends the application's token with each request, and once more if it was replaced while the request was under way. */
record TokenLogin(Supplier<String> token, boolean isFixed) implements Authenticator {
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
        String used = header();
        Answer answer = server.exchange(request, used);
        if (answer.status() != HttpURLConnection.HTTP_UNAUTHORIZED) {
            return answer;
        }
        if (token instanceof RenewableToken renewable) {
            renewable.renewAfterRefusal(used);
        }
        String latest = header();
        return latest.equals(used) ? answer : server.exchange(request, latest);
    }

    private String header() throws LoginFailed {
        try {
            return "Bearer " + checked(token.get());
        } catch (RuntimeException e) {
            throw new LoginFailed(new IOException("the supplier of the token failed with " + e, e));
        }
    }

    @Override
    public String origin() {
        return "The client used a token.";
    }
}
