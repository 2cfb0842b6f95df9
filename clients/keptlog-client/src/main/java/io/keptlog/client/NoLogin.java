// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.Request;
import java.io.IOException;

/** Sends no credentials, which only {@code keptlog dev} accepts. */
record NoLogin() implements Authenticator {
    @Override
    public Answer send(Request request, Server server) throws IOException, InterruptedException {
        return server.exchange(request, null);
    }

    @Override
    public String origin() {
        return "The client has no credentials, which only 'keptlog dev' accepts. Give it a token or a password.";
    }

    @Override
    public boolean isFixed() {
        return true;
    }
}
