// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.users.Actor;
import io.keptlog.service.users.TokenService;
import io.keptlog.service.users.UserService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.journal.JournalChanges;
import io.keptlog.storage.journal.JournalImages;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.security.oauth2.jose.jws.MacAlgorithm;
import org.springframework.security.oauth2.jwt.JwsHeader;
import org.springframework.security.oauth2.jwt.JwtClaimsSet;
import org.springframework.security.oauth2.jwt.JwtEncoderParameters;
import org.springframework.security.oauth2.jwt.NimbusJwtEncoder;

/** When a session ends and when it goes on; a second {@link Sessions} over the same catalog is the server after a restart. */
class SessionsTest {
    @TempDir
    Path directory;

    private Instant now = Instant.parse("2026-11-30T10:00:00Z");

    @AutoClose
    private StoreNode node;

    private Catalog catalog;
    private UserService users;
    private TokenService tokens;
    private Sessions sessions;
    private int userId;

    @BeforeEach
    void aUser() {
        start(new SimulatedFiles(1));
    }

    private void start(SimulatedFiles disk) {
        node = StoreNode.simulated(disk, () -> now);
        catalog = node.catalog;
        users = new UserService(catalog, ServiceFixture.NO_HASHING, () -> now);
        tokens = new TokenService(catalog, () -> now);
        users.createRoot("root", "word");
        userId = users.create("somebody", "word", true, null).id();
        sessions = restarted();
    }

    private Sessions restarted() {
        return new Sessions(
                new FileSigningKeys(directory),
                new UserService(catalog, ServiceFixture.NO_HASHING, () -> now),
                () -> now);
    }

    @Test
    void aRotationEndsAVerifiedSessionAlsoAfterARestart() {
        var keys = new FileSigningKeys(directory);
        var running = new Sessions(keys, users, () -> now);
        String old = running.issue(user()).token();
        assertThat(running.verify(old).userId()).isEqualTo(userId);

        keys.rotate();

        String fresh = running.issue(user()).token();
        for (Sessions server : List.of(running, restarted())) {
            requireEnded(server, old);
            assertThat(server.verify(fresh).userId()).isEqualTo(userId);
        }
    }

    @Test
    void aRefreshDoesNotCarryASessionAcrossARotation() {
        var stored = new FileSigningKeys(directory);
        String old = new Sessions(stored, users, () -> now).issue(user()).token();
        String oldId = Objects.requireNonNull(sessions.verify(old).session()).jwtId();
        SigningKey oldKey = stored.current();
        stored.rotate();
        // As a broker that hears of the rotation only when it writes to the catalog.
        var lagging = new Sessions(
                new SigningKeys() {
                    @Override
                    public SigningKey current() {
                        return users.isRevoked(oldId) ? stored.current() : oldKey;
                    }

                    @Override
                    public void rotate() {
                        stored.rotate();
                    }
                },
                users,
                () -> now);

        requireEnded(restarted(), lagging.refresh(old).token());
    }

    @Test
    void aReadLinkDoesNotCarryASessionAcrossARotation() {
        var keys = new FileSigningKeys(directory);
        var links = new ReadLinks(keys, users, mock(), mock(), () -> now);
        Caller checked = sessions.verify(sessions.issue(user()).token());
        keys.rotate();

        String link = links.issue(checked, 1, 1, TimeUnit.MINUTES.toMicros(1)).secret();

        assertThatThrownBy(() -> links.verify(link, "127.0.0.1")).hasMessageContaining("older than its signing key");
    }

    @Test
    void aRotationThatCannotBeStoredSaysSoAndKeepsTheKey() throws IOException {
        var keys = new FileSigningKeys(directory);
        SigningKey old = keys.current();
        Files.createDirectories(directory.resolve("secret/jwt.key.tmp/in-the-way"));

        assertThatThrownBy(keys::rotate).hasMessageContaining("still uses the old one");

        assertThat(keys.current()).isEqualTo(old).isEqualTo(SigningKey.load(directory));
    }

    private UserEntry user() {
        UserEntry user = users.find(userId);
        assertThat(user).isNotNull();
        return user;
    }

    private String login() {
        return sessions.issue(user()).token();
    }

    private void changePassword(String token, String from, String to) {
        Caller.Session session = sessions.verify(token).session();
        assertThat(session).isNotNull();
        users.changePassword(userId, from, to, session.jwtId());
    }

    private void requireEnded(Sessions sessions, String token) {
        Refusal.expect(ErrorCode.UNAUTHENTICATED, () -> sessions.verify(token));
    }

    @Test
    void theSessionThatChangedThePasswordGoesOnAlsoAfterARestartAndTheOthersEnd() {
        String changing = login();
        String other = login();
        changePassword(changing, "word", "second");
        for (Sessions each : new Sessions[] {sessions, restarted()}) {
            assertThat(each.verify(changing).userId()).isEqualTo(userId);
            requireEnded(each, other);
        }
        changePassword(changing, "second", "third");
        assertThat(restarted().verify(changing).userId()).isEqualTo(userId);
    }

    @Test
    void aSessionDoesNotPassToTheUserWhoGetsItsIdAfterARestore() {
        String token = login();
        try (var empty = StoreNode.simulated()) {
            var restored = new UserService(empty.catalog, ServiceFixture.NO_HASHING, () -> now);
            restored.createRoot("root", "word");
            assertThat(restored.create("admin", "word", true, null).id()).isEqualTo(userId);

            requireEnded(new Sessions(new FileSigningKeys(directory), restored, () -> now), token);
        }
    }

    @Test
    void onlyTheLastSessionThatChangedThePasswordGoesOn() {
        String first = login();
        changePassword(first, "word", "second");
        String second = login();
        changePassword(second, "second", "third");
        requireEnded(sessions, first);
        assertThat(sessions.verify(second).userId()).isEqualTo(userId);
    }

    @Test
    void aChangeWithoutASessionEndsAllOfThem() {
        String session = login();
        users.changePassword(userId, "word", "second", null);
        requireEnded(sessions, session);
        String next = login();
        users.resetPassword(userId, "third");
        requireEnded(sessions, next);
    }

    @Test
    void aUserWhoBecomesInactiveLosesTheKeptSessionForGood() {
        String changing = login();
        changePassword(changing, "word", "second");
        users.update(userId, null, false);
        requireEnded(sessions, changing);
        users.update(userId, null, true);
        requireEnded(sessions, changing);
        requireEnded(restarted(), changing);
    }

    @Test
    void logoutIsKnownAfterARestart() {
        String token = login();
        sessions.revoke(sessions.verify(token));
        requireEnded(sessions, token);
        requireEnded(restarted(), token);
    }

    @Test
    void aRefreshedTokenReplacesTheFormer() {
        String token = login();
        String next = sessions.refresh(token).token();
        requireEnded(sessions, token);
        assertThat(sessions.verify(next).userId()).isEqualTo(userId);
    }

    @Test
    void aTokenEndsAfterItsHourToTheSecond() {
        String token = login();
        now = now.plus(Duration.ofSeconds(Sessions.SESSION_SECONDS - 1));
        assertThat(sessions.verify(token).userId()).isEqualTo(userId);
        now = now.plusSeconds(1);
        requireEnded(sessions, token);
    }

    @Test
    void whatThisServerDidNotSignIsNoToken() {
        String token = login();
        String[] parts = token.split("\\.");
        // {"alg":"none"}
        for (String bad : new String[] {
            "", "x", "a.b.c", parts[0] + "." + parts[1] + ".", "eyJhbGciOiJub25lIn0." + parts[1] + ".", token + "x"
        }) {
            requireEnded(sessions, bad);
        }
    }

    @Test
    void aDeletedUserHasNoSession() {
        String token = login();
        users.delete(userId);
        requireEnded(sessions, token);
    }

    private void logOut(String token) {
        sessions.revoke(sessions.verify(token));
    }

    @Test
    @Tag("long")
    void aLogoutForWhichThereIsNoRoomEndsAllSessionsOfThatUserAndOfNobodyElse() {
        String stranger = sessions.issue(Objects.requireNonNull(users.find(0))).token();
        String other = login();
        for (int i = 0; i < CatalogState.REVOKED_SESSIONS_PER_USER_MAX; i++) {
            logOut(login());
        }
        assertThat(catalog.state().revokedSessions()).hasSize(CatalogState.REVOKED_SESSIONS_PER_USER_MAX);
        assertThat(sessions.verify(other).userId()).isEqualTo(userId);
        String last = login();
        logOut(last);
        requireEnded(sessions, last);
        requireEnded(restarted(), other);
        assertThat(sessions.verify(stranger).userId()).isZero();
        assertThat(catalog.state().revokedSessions()).isEmpty();
        assertThat(users.changePassword(userId, "word", "second", null).id()).isEqualTo(userId);
    }

    @Test
    void aListThatOthersHaveFilledKeepsNobodyFromLoggingOutRefreshingOrBeingCreated() throws IOException {
        long expiry = now.getEpochSecond() + Sessions.SESSION_SECONDS;
        var revoked = new HashMap<String, Long>();
        while (revoked.size() < CatalogState.REVOKED_SESSIONS_MAX) {
            revoked.put("999." + UUID.randomUUID(), expiry);
        }
        var full = new CatalogState(0, new TreeMap<>(), 0, new TreeMap<>(), Set.of(), revoked);
        var disk = new SimulatedFiles(1);
        try (var data = DataDirectory.open(disk, node.data.root(), () -> now)) {
            JournalImages.write(data, full, new JournalChanges(null, List.of()));
        }
        node.close();
        start(disk);

        String token = login();
        logOut(token);
        requireEnded(sessions, token);
        String former = login();
        String next = sessions.refresh(former).token();
        requireEnded(sessions, former);
        assertThat(sessions.verify(next).userId()).isEqualTo(userId);
        assertThat(catalog.state().revokedSessions()).hasSize(CatalogState.REVOKED_SESSIONS_MAX);
        users.create("another", "word", true, null);
    }

    @Test
    void aLoggedOutSessionStaysEndedWhenItsLastRequestChangesThePassword() {
        String token = login();
        Caller.Session session = Objects.requireNonNull(sessions.verify(token).session());
        logOut(token);
        users.changePassword(userId, "word", "second", session.jwtId());
        requireEnded(sessions, token);
    }

    @Test
    void aUserRefreshesSixtyTimesAMinuteAndLogsInAsOftenAsItLikes() {
        String token = login();
        for (int i = 0; i < Sessions.REFRESHES_PER_MINUTE_MAX; i++) {
            token = sessions.refresh(token).token();
        }
        String last = token;
        assertThat(Refusal.expect(ErrorCode.TOO_MANY_LOGIN_ATTEMPTS, () -> sessions.refresh(last))
                        .retryAfterSeconds())
                .isEqualTo(60);
        assertThat(sessions.verify(last).userId()).isEqualTo(userId);
        sessions.refresh(sessions.issue(Objects.requireNonNull(users.find(0))).token());
        now = now.plusSeconds(60);
        assertThat(sessions.verify(sessions.refresh(last).token()).userId()).isEqualTo(userId);
    }

    @Test
    void ofEightRefreshesOfOneTokenAtOnceExactlyOneGetsANewToken() throws Exception {
        for (int round = 0; round < 50; round++) {
            String token = login();
            var start = new CyclicBarrier(8);
            var answers = new ArrayList<Future<Boolean>>();
            try (var pool = Executors.newFixedThreadPool(8)) {
                for (int i = 0; i < 8; i++) {
                    answers.add(pool.submit(() -> {
                        start.await(30, TimeUnit.SECONDS);
                        try {
                            return !sessions.refresh(token).token().isEmpty();
                        } catch (KeptlogException e) {
                            assertThat(e.code()).isEqualTo(ErrorCode.UNAUTHENTICATED);
                            return false;
                        }
                    }));
                }
            }
            int renewed = 0;
            for (Future<Boolean> answer : answers) {
                renewed += answer.get() ? 1 : 0;
            }
            assertThat(renewed).isOne();
        }
    }

    private String personalToken(long expiryMicros) {
        return tokens.create(userId, "mine", expiryMicros, Actor.SERVER).text();
    }

    private String loginWith(String personalToken) {
        return sessions.issue(Objects.requireNonNull(tokens.find(personalToken)))
                .token();
    }

    @Test
    void aSessionEndsWithThePersonalAccessTokenThatItWasMadeFromAlsoWhenThatIsMadeAnew() {
        String first = loginWith(personalToken(0));
        String refreshed = sessions.refresh(loginWith(
                        tokens.create(userId, "second", 0, Actor.SERVER).text()))
                .token();
        String byPassword = login();
        tokens.delete(userId, "mine", Actor.SERVER);
        requireEnded(sessions, first);
        assertThat(sessions.verify(refreshed).userId()).isEqualTo(userId);
        personalToken(0);
        requireEnded(sessions, first);
        tokens.delete(userId, "second", Actor.SERVER);
        requireEnded(sessions, refreshed);
        requireEnded(restarted(), refreshed);
        assertThat(sessions.verify(byPassword).userId()).isEqualTo(userId);
    }

    @Test
    void aSessionFinishesItsHourWhenItsPersonalAccessTokenExpiresButGetsNoOther() {
        String token = sessions.refresh(loginWith(personalToken(60_000_000))).token();
        now = now.plusSeconds(60);
        assertThat(sessions.verify(token).userId()).isEqualTo(userId);
        Refusal.expect(ErrorCode.UNAUTHENTICATED, () -> sessions.refresh(token));
        assertThat(sessions.verify(token).userId()).isEqualTo(userId);
    }

    @Test
    void aTokenWhoseIdLacksItsUserIsRefused() {
        var claims = JwtClaimsSet.builder()
                .id(UUID.randomUUID().toString())
                .subject(Integer.toString(userId))
                .issuedAt(now)
                .expiresAt(now.plusSeconds(Sessions.SESSION_SECONDS))
                .claim("gen", user().generation())
                .build();
        String old = NimbusJwtEncoder.withSecretKey(SigningKey.load(directory).key())
                .algorithm(MacAlgorithm.HS256)
                .build()
                .encode(JwtEncoderParameters.from(
                        JwsHeader.with(MacAlgorithm.HS256).build(), claims))
                .getTokenValue();
        Refusal.expect(ErrorCode.UNAUTHENTICATED, () -> sessions.refresh(old));
        requireEnded(sessions, old);
    }

    @Test
    void aTokenIsAcceptedInOneSpellingOnly() {
        String token = login();
        assertThat(sessions.verify(token).userId()).isEqualTo(userId);
        // A decoder of base64 may pass over characters that are none.
        for (String more : new String[] {"!", "=", " ", "\n", "!".repeat(1_000_000)}) {
            requireEnded(sessions, token + more);
        }
        requireEnded(sessions, "a".repeat(1_001));
    }

    @Test
    void aTokenThatHasEndedIsNotRemembered() {
        String loggedOut = login();
        sessions.revoke(sessions.verify(loggedOut));
        String expired = login();
        Sessions later = restarted();
        requireEnded(later, loggedOut);
        now = now.plusSeconds(Sessions.SESSION_SECONDS);
        requireEnded(later, expired);
        assertThat(later.remembered()).isZero();
    }
}
