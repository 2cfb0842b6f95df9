// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/** HTTP has no sessions, so processes that agree in all three are one worker. */
public record Worker(int userId, String address, String userAgent) {
    private static final int AGENT_MAX_CHARS = 160;

    public Worker {
        userAgent = userAgent.substring(0, Math.min(userAgent.length(), AGENT_MAX_CHARS));
    }
}
