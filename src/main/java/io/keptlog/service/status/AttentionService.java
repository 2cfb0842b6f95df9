// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static io.keptlog.domain.Finding.warning;

import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import io.keptlog.domain.Stall;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.schedules.ScheduleAttention;
import io.keptlog.service.sns.SnsAttention;
import io.keptlog.service.users.AccessKeyService;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Collects everything that needs attention on a server. Thread-safe. */
public final class AttentionService {
    private static final int GROUPS_MAX = 1_000;

    private final ServerAttention server;
    private final UserAttention users;
    private final AccessKeyService keys;
    private final SnsAttention sns;
    private final ScheduleAttention schedules;
    private final Certificates certificates;
    private final IdentityService identities;
    private final GroupAttention attention;
    private final GroupService groups;
    private final LagService lags;
    private final Stall.Source watchdog;

    public AttentionService(
            ServerAttention server,
            UserAttention users,
            AccessKeyService keys,
            SnsAttention sns,
            ScheduleAttention schedules,
            Certificates certificates,
            IdentityService identities,
            GroupAttention attention,
            GroupService groups,
            LagService lags,
            Stall.Source watchdog) {
        this.server = server;
        this.users = users;
        this.keys = keys;
        this.sns = sns;
        this.schedules = schedules;
        this.certificates = certificates;
        this.identities = identities;
        this.attention = attention;
        this.groups = groups;
        this.lags = lags;
        this.watchdog = watchdog;
    }

    /** @param group null unless the finding is about one */
    public record Item(Finding finding, @Nullable GroupView group) {}

    /** The findings about the server, its certificates and its users that are cheap enough for the metrics. */
    public List<Finding> known() {
        return Stream.of(
                        server.known(),
                        certificates.findings(),
                        identities.findings(),
                        users.expiring(),
                        keys.findings(),
                        sns.known(),
                        schedules.known())
                .flatMap(List::stream)
                .toList();
    }

    /** The worst first. Only the groups that this user may read are checked. */
    public List<Item> list(int userId) {
        var items = new ArrayList<Item>();
        watchdog.findings().forEach(finding -> items.add(new Item(finding, null)));
        server.all().forEach(finding -> items.add(new Item(finding, null)));
        certificates.allFindings().forEach(finding -> items.add(new Item(finding, null)));
        identities.findings().forEach(finding -> items.add(new Item(finding, null)));
        users.list(userId).forEach(finding -> items.add(new Item(finding, null)));
        keys.findings().forEach(finding -> items.add(new Item(finding, null)));
        sns.list(userId).forEach(finding -> items.add(new Item(finding, null)));
        schedules.list(userId).forEach(finding -> items.add(new Item(finding, null)));
        // Looking at a group can store its expired leases, and would then wait for the disk.
        items.addAll(
                watchdog.isDiskStalled()
                        ? List.of(new Item(
                                warning(Reason.INCOMPLETE, "The groups are not checked while a disk is stalled."),
                                null))
                        : ofGroups(userId));
        items.sort(Comparator.comparing(item -> item.finding.severity()));
        return items;
    }

    private List<Item> ofGroups(int userId) {
        var items = new ArrayList<Item>();
        List<GroupView> readable = groups.readableBy(userId, GROUPS_MAX + 1);
        GroupAttention.Check check = attention.check();
        for (LagService.GroupLag one :
                lags.of(readable.stream().limit(GROUPS_MAX).toList())) {
            check.of(one).forEach(finding -> items.add(new Item(finding, one.group())));
        }
        if (readable.size() > GROUPS_MAX) {
            items.add(new Item(
                    warning(Reason.INCOMPLETE, "Only the first " + GROUPS_MAX + " groups were checked.")
                            .advising(
                                    "Watch the other groups with keptlog group list, or as a user who may read fewer topics."),
                    null));
        }
        return items;
    }
}
