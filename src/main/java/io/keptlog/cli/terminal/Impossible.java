// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.io.IOException;

/** The arguments are valid and the server has answered, but there is nothing that the command could do. */
public final class Impossible extends IOException {
    public Impossible(String why) {
        super(why);
    }
}
