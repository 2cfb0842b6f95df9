// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import io.keptlog.domain.Finding.Subject;
import io.keptlog.domain.Finding.Subject.Kind;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.service.Micros;
import io.keptlog.service.Senders;
import io.keptlog.service.definitions.ChosenSecrets;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Finds what has stopped working, or soon will, because of a user's permissions or credentials. Thread-safe. */
public final class UserAttention {
    private static final Duration EXPIRY_NOTICE = Duration.ofDays(7);

    /** Nobody has to delete an expired token, unless a definitions file says that it should work. */
    private static final Duration EXPIRED_TOKEN_SHOWN = Duration.ofDays(1);

    private static final int LISTED_MAX = 100;

    private final Catalog catalog;
    private final InstantSource clock;

    public UserAttention(Catalog catalog, InstantSource clock) {
        this.catalog = catalog;
        this.clock = clock;
    }

    /** Only about the topics and users that this user may read. */
    List<Finding> list(int userId) {
        CatalogState state = catalog.state();
        UserEntry caller = state.users().get(userId);
        Permissions held = caller == null ? Permissions.NONE : caller.effectivePermissions();
        Stream<Finding> stopped = Senders.stopped(state).stream()
                .filter(one -> held.on(one.streamId(), one.topicId()).readTopic())
                .map(UserAttention::ofSender);
        Predicate<UserEntry> visible = user -> user.id() == userId
                || (held.everywhere().manageUsers()
                        && !user.isRoot()
                        && held.firstMissing(user.effectivePermissions()) == null);
        return Stream.concat(findings(Reason.SENDER_STOPPED, stopped), ofExpiries(visible))
                .toList();
    }

    /** About the credentials of all users, so the texts are not for everybody. */
    List<Finding> expiring() {
        return ofExpiries(user -> true).toList();
    }

    /** Until the first credential ends; negative afterwards. */
    public Optional<Duration> timeLeft() {
        return credentials(user -> true)
                .map(Credential::end)
                .min(Comparator.naturalOrder())
                .map(end -> Duration.between(clock.instant(), end));
    }

    private static Stream<Finding> findings(Reason reason, Stream<Finding> found) {
        List<Finding> all = found.toList();
        Stream<Finding> rest = all.size() > LISTED_MAX
                ? Stream.of(Finding.warning(reason, "There are " + (all.size() - LISTED_MAX) + " more of this kind."))
                : Stream.empty();
        return Stream.concat(all.stream().limit(LISTED_MAX), rest);
    }

    private static Finding ofSender(Senders.Stopped one) {
        return switch (one.kind()) {
            case "inbox" -> ofSender(one, Kind.INBOX, "create it");
            case "schedule" -> ofSender(one, Kind.SCHEDULE, "set it");
            default -> ofSender(one, Kind.GROUP, "set its dead_letter_topic");
        };
    }

    private static Finding ofSender(Senders.Stopped one, Kind kind, String step) {
        return Finding.warning(
                        Reason.SENDER_STOPPED,
                        "The " + one + " cannot send, because its user was deleted, deactivated or restricted.")
                .about(Subject.inTopic(kind, one.streamId(), one.topicId()))
                .advising("Apply its definitions file, or " + step + " again.");
    }

    private record Credential(Kind kind, UserEntry user, String name, long endMicros) {
        Finding finding(Instant now) {
            return Finding.warning(
                            Reason.CREDENTIAL_EXPIRES,
                            "The " + (kind == Kind.TOKEN ? "token " : "access key ") + user.username() + "/" + name
                                    + (end().isAfter(now) ? " expires at " : " expired at ") + end() + ".")
                    .about(Subject.ofUser(kind, user.id()));
        }

        Instant end() {
            return Instant.ofEpochSecond(TimeUnit.MICROSECONDS.toSeconds(endMicros));
        }
    }

    /** Those that have an end. */
    private Stream<Credential> credentials(Predicate<UserEntry> users) {
        CatalogState state = catalog.state();
        long longAgo = Micros.now(clock) - TimeUnit.MICROSECONDS.convert(EXPIRED_TOKEN_SHOWN);
        Predicate<TokenEntry> declared = ChosenSecrets.declaredTokens(state.definitions());
        return state.users().values().stream()
                .filter(user -> user.active() && users.test(user))
                .flatMap(user -> Stream.concat(
                        user.accessKeys().values().stream()
                                .filter(key -> state.streams().containsKey(key.streamId()))
                                .map(key -> new Credential(Kind.ACCESS_KEY, user, key.name(), key.expiryAtMicros())),
                        user.tokens().values().stream()
                                .filter(token -> !token.isExpired(longAgo) || declared.test(token))
                                .map(token -> new Credential(Kind.TOKEN, user, token.name(), token.expiryAtMicros()))))
                .filter(one -> one.endMicros >= 0);
    }

    private Stream<Finding> ofExpiries(Predicate<UserEntry> users) {
        Instant now = clock.instant();
        return findings(
                Reason.CREDENTIAL_EXPIRES,
                credentials(users)
                        .filter(one -> !one.end().isAfter(now.plus(EXPIRY_NOTICE)))
                        .map(one -> one.finding(now)));
    }
}
