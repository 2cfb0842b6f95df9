// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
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
        Stream<String> stopped = Senders.stopped(state).stream()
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

    private static Stream<Finding> findings(Reason reason, Stream<String> texts) {
        List<String> all = texts.toList();
        Stream<String> rest = all.size() > LISTED_MAX
                ? Stream.of("There are " + (all.size() - LISTED_MAX) + " more of this kind.")
                : Stream.empty();
        return Stream.concat(all.stream().limit(LISTED_MAX), rest).map(text -> Finding.warning(reason, text));
    }

    private static String ofSender(Senders.Stopped one) {
        return "The " + one + " cannot send, because its user was deleted, deactivated or restricted. Apply its"
                + " definitions file, or "
                + switch (one.kind()) {
                    case "inbox" -> "create it";
                    case "schedule" -> "set it";
                    default -> "set its dead_letter_topic";
                }
                + " again.";
    }

    private record Credential(String kind, UserEntry user, String name, long endMicros) {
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
                                .map(key -> new Credential("access key", user, key.name(), key.expiryAtMicros())),
                        user.tokens().values().stream()
                                .filter(token -> !token.isExpired(longAgo) || declared.test(token))
                                .map(token -> new Credential("token", user, token.name(), token.expiryAtMicros()))))
                .filter(one -> one.endMicros >= 0);
    }

    private Stream<Finding> ofExpiries(Predicate<UserEntry> users) {
        Instant now = clock.instant();
        return findings(
                Reason.CREDENTIAL_EXPIRES,
                credentials(users)
                        .filter(one -> !one.end().isAfter(now.plus(EXPIRY_NOTICE)))
                        .map(one -> "The " + one.kind + " " + one.user.username() + "/" + one.name
                                + (one.end().isAfter(now) ? " expires at " : " expired at ") + one.end()
                                + ". Renew or delete it."));
    }
}
