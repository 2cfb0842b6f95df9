// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import java.util.Iterator;
import java.util.List;

/** The durability levels, for completion. */
public final class Levels implements Iterable<String> {
    @Override
    public Iterator<String> iterator() {
        return List.of("replicated", "persisted").iterator();
    }
}
