// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.Identifier;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.status.GroupRates;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.util.List;
import java.util.Set;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** The jobs that groups have finished and failed in the last hour. */
@Tag(name = "Consumer groups")
@RestController
@ChecksExtras
class RateController {
    private static final int SUMMED_MAX = 1_000;
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());

    private final GroupService groups;
    private final GroupRates rates;
    private final AccessControl access;
    private final ResourceAccess resources;

    RateController(GroupService groups, GroupRates rates, AccessControl access, ResourceAccess resources) {
        this.groups = groups;
        this.rates = rates;
        this.access = access;
        this.resources = resources;
    }

    @Operation(
            summary = "Count a group's done and failed jobs of the last hour",
            description = "Needs read_topic or manage_jobs.")
    @GetMapping(ApiPaths.GROUP + "/rates")
    RatesReply getGroupRates(HttpServletRequest http, @PathVariable("group_id") String group) {
        Identifier groupId = Identifier.parse(group, "group_id");
        ResourceAccess.Topic at = resources.topic(http, AccessControl::readGroups);
        Extras.refuseAll(http, NO_PARAMETERS);
        return RatesReply.of(rates.of(List.of(groups.get(at.stream(), at.topic(), groupId))), true);
    }

    @Operation(
            summary = "Count all groups' done and failed jobs of the last hour",
            description =
                    "Adds up the first 1,000 groups of the topics for which the caller has read_topic or manage_jobs.")
    @GetMapping("/consumer-groups/rates")
    RatesReply getAllGroupRates(HttpServletRequest http) {
        Extras.refuseAll(http, NO_PARAMETERS);
        List<GroupView> found = groups.readableBy(access.caller().userId(), SUMMED_MAX + 1);
        return RatesReply.of(rates.of(found.stream().limit(SUMMED_MAX).toList()), found.size() <= SUMMED_MAX);
    }

    @Schema(
            description = "Lists of the same length, oldest first. The last interval is still being counted."
                    + " Each server counts in memory, so a restart loses its share.")
    record RatesReply(
            @Schema(example = "10") int intervalSeconds,

            @Schema(description = "When each interval ends, in seconds since 1970.")
            List<Long> times,

            @Schema(description = "The jobs that workers acknowledged in each interval.")
            List<Long> done,

            @Schema(description = "The deliveries that ended in a retry, a dead letter or an expired lease.")
            List<Long> failed,

            @Schema(
                    description =
                            "Since when every server has counted, in seconds since 1970. Earlier intervals may be too low.")
            long countedSince,

            @Schema(description = "False if a broker did not answer, or if some groups were left out.")
            boolean complete) {
        static RatesReply of(GroupRates.Rates rates, boolean hasAllGroups) {
            return new RatesReply(
                    GroupRates.INTERVAL_SECONDS,
                    rates.times(),
                    rates.done(),
                    rates.failed(),
                    rates.countedSince(),
                    rates.complete() && hasAllGroups);
        }
    }
}
