// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import jakarta.servlet.http.HttpServletRequest;

public final class ServerUrl {
    private ServerUrl() {}

    /** The server's URL as the client has called it, without a slash at its end. It lacks a prefix that a proxy has removed. */
    public static String of(HttpServletRequest request) {
        StringBuffer url = request.getRequestURL();
        return url.substring(0, url.length() - request.getRequestURI().length());
    }
}
