// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import io.keptlog.domain.Identifier;
import io.keptlog.http.extras.Setting;
import java.util.List;

/** The settings by which polls and offset requests name a partition and a consumer. */
final class ConsumerExtras {
    private ConsumerExtras() {}

    /** @param where the member or the query parameter */
    static List<Setting> of(String where, long partition, Identifier consumer, boolean group) {
        String name = switch (consumer) {
            case Identifier.Name named -> named.value();
            case Identifier.Numeric number -> Long.toString(number.value());
        };
        return List.of(
                Setting.withValue("partition_id", "Use " + where + " 'partition_id'.", Long.toString(partition)),
                Setting.withValue("consumer_id", "Use " + where + " 'consumer_id'.", name),
                Setting.withValue(
                        "consumer_kind", "Use " + where + " 'consumer_kind'.", group ? "consumer_group" : "consumer"),
                Setting.of(
                        "group",
                        "Name the group in 'consumer_id', and set 'consumer_kind' to consumer_group.",
                        value -> group && value.equals(name)));
    }
}
