// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Semaphore;

/**
 * The resources and settings that all topics and partitions of one producer share.
 *
 * @param buffer has one permit for each free byte
 * @param headers of every request
 * @param pipeliningPause how long a partition has only one request in flight after a failure
 */
record ProducerContext(
        ClientContext client,
        SenderThreads threads,
        Semaphore buffer,
        Map<String, String> headers,
        int batchBytes,
        int requestsPerPartition,
        Duration pipeliningPause,
        RequestDispatcher.Thresholds thresholds) {}
