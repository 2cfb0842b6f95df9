// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;

/** A POST that shares an HTTP request with others. It ends with exactly one call of the last three methods. */
interface Call {
    /** Its listeners see the answer as they would see a response. */
    Request request();

    void answered(Answer success);

    /** @param failure an IOException unless the client itself has failed */
    void failed(Throwable failure);

    /** The refusal may only be due to the sharing, so the caller should send a request of its own at once. */
    void sendAlone(ServerRefused refused);
}
