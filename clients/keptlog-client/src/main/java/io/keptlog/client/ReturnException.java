// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

/**
 * Thrown by a handler that cannot handle any event right now, for example because its database is away. The event is given back, and the delivery
 * does not count. It can come again at once, so wait before you throw this, or stop the worker.
 */
public class ReturnException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public ReturnException(String reason) {
        super(reason);
    }
}
