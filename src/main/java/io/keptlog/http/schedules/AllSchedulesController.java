// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.schedules;

import io.keptlog.access.AccessControl;
import io.keptlog.http.schedules.ScheduleController.ScheduleInfo;
import io.keptlog.service.schedules.ScheduleService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import java.util.List;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Lists the schedules of all topics. */
@Tag(name = "Schedules")
@RestController
class AllSchedulesController {
    private final ScheduleService schedules;
    private final AccessControl access;

    AllSchedulesController(ScheduleService schedules, AccessControl access) {
        this.schedules = schedules;
        this.access = access;
    }

    @Operation(
            summary = "List the schedules of all topics",
            description =
                    "Lists the schedules of the topics for which the caller has read_topic, poll_messages or manage_jobs.")
    @GetMapping("/schedules")
    AllSchedules listAllSchedules() {
        ScheduleService.Listing listing = schedules.listAll(topic -> access.mayReadJobs(topic.streamId(), topic.id()));
        return new AllSchedules(
                listing.topics().stream().map(TopicSchedules::of).toList(), listing.more());
    }

    record AllSchedules(
            @Schema(description = "Only topics that have schedules.")
            List<TopicSchedules> topics,

            @Schema(
                    description =
                            "Whether topics were left out, because the list had 1,000 schedules or had taken 10 s.")
            boolean more) {}

    record TopicSchedules(
            int streamId, String streamName, int topicId, String topicName, List<ScheduleInfo> schedules) {
        static TopicSchedules of(ScheduleService.OfTopic one) {
            return new TopicSchedules(
                    one.topic().streamId(),
                    one.streamName(),
                    one.topic().id(),
                    one.topic().name(),
                    one.schedules().stream().map(ScheduleInfo::of).toList());
        }
    }
}
