// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.io.IOException;

/** Invalid arguments. */
public final class Misuse extends IOException {
    public Misuse(String why) {
        super(why);
    }
}
