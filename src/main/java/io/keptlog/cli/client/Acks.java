// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import java.util.Iterator;
import java.util.List;

/** The values of --ack, for completion. */
public final class Acks implements Iterable<String> {
    @Override
    public Iterator<String> iterator() {
        return List.of("replicated", "none").iterator();
    }
}
