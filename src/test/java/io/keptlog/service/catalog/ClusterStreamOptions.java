// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import io.keptlog.domain.QuorumPolicy;
import java.util.List;
import java.util.Optional;

/** The options that a stream has in a cluster, for tests that start none. */
public final class ClusterStreamOptions {
    private ClusterStreamOptions() {}

    public static List<TopicOption.OptionSpec> specs() {
        return new StreamOptions(Optional.of(new QuorumPolicy(2, 2, 2))).specs();
    }

    public static List<String> keys() {
        return specs().stream().map(spec -> spec.key()).toList();
    }
}
