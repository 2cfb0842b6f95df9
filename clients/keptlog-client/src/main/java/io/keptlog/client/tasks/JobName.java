// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import org.jspecify.annotations.Nullable;

/** The name of a job with {@code unique} or {@code replace}, which belongs to its task and its key. */
record JobName(String task, String name, @Nullable String key) {
    @Override
    public String toString() {
        return "of " + task + " with the name \"" + name + "\"" + (key == null ? "" : " and the key \"" + key + "\"");
    }
}
