// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;

/** A partition that a search reads. */
record TopicPartition(TopicEntry topic, PartitionSpec partition) {
    int partitionId() {
        return partition.ref().partitionId();
    }

    JobIdSearch.Unsearched unsearched(String reason) {
        return new JobIdSearch.Unsearched(topic.name(), partitionId(), reason);
    }
}
