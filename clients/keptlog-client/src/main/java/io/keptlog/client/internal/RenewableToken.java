// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.util.function.Supplier;

/** A supplier of tokens that can get a new one when the server has refused the present one. Implementations are thread-safe. */
public interface RenewableToken extends Supplier<String> {
    /**
     * Returns when {@link #get} has a new token, or when none can be had now.
     *
     * @param header the value of the Authorization header that the server has answered with 401
     */
    void renewAfterRefusal(String header);
}
