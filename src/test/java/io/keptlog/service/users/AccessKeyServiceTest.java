// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.users;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.service.Micros;
import io.keptlog.service.ServiceFixture;
import io.keptlog.storage.CatalogJson;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class AccessKeyServiceTest {
    private static final String MASTER = "a made-up master secret for this test";

    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    @BeforeEach
    void aUserAndAStream() {
        server.catalog.createStream("shop", Map.of());
        var tokens = new TreeMap<>(Map.of(
                "hour",
                new TokenEntry(
                        "hour", "digest", 0, Micros.of(server.clock.instant().plusSeconds(3_600)))));
        server.catalogStore.change(state ->
                new CatalogChange.UserCreated(new UserEntry(0, 0, "root", "hash", true, 0, null, null, tokens)));
    }

    private AccessKeyService with(@Nullable String masterSecret) {
        return new AccessKeyService(server.catalogStore, server.clock, masterSecret);
    }

    private static AccessKeyEntry create(AccessKeyService keys, String name, @Nullable String token) {
        return keys.create(0, new Identifier.Name("shop"), name, new Actor(0, token))
                .entry();
    }

    /** A later release must compute the same. The values are those of {@code openssl dgst -sha256 -mac HMAC -macopt hexkey:AB}. */
    @Test
    void theSecretOfAStoredKeyNeverChanges() {
        assertThat(with(null).secret(new AccessKeyEntry("a", "KPAK1", 0, "AB", null, 0, -1)))
                .isEqualTo("6bcf23fced4781ee653d3cc52056953ecd421d997ac0e4861df8a13048f19e90");
        assertThat(with(MASTER).secret(new AccessKeyEntry("a", "KPAK1", 0, "AB", "99d6b7ef", 0, -1)))
                .isEqualTo("637358f71cca727afe3a2896b56f48d3a63828a7b232e53adfed449c6c3e4f68");
    }

    @Test
    void aKeyNeedsTheMasterSecretThatItWasMadeWith() {
        AccessKeyEntry older = create(with(null), "older", null);
        AccessKeyEntry key = create(with(MASTER), "newer", null);
        assertThat(key.secretSalt()).isNotEqualTo(older.secretSalt());

        assertThat(with(MASTER).secret(older)).isNotNull().isEqualTo(with(null).secret(older));
        assertThat(with(null).secret(key)).isNull();
        assertThat(with(MASTER + "!").secret(key)).isNull();
        assertThat(new String(CatalogJson.encode(server.catalogStore.state()), UTF_8))
                .doesNotContain(MASTER, with(MASTER).secret(key));
    }

    private AccessKeyService besideAnArchive(@Nullable String masterSecret) {
        return new AccessKeyService(server.catalogStore, server.clock, masterSecret, () -> true);
    }

    @Test
    void aNewKeyBesideAnArchiveNeedsTheMasterSecretOrNone() {
        AccessKeyService keys = besideAnArchive(null);
        CatalogState state = server.catalogStore.state();
        assertThatThrownBy(() -> create(keys, "bare", null)).hasMessageContaining("master-secret");
        assertThatThrownBy(() -> keys.chosen(state, state.users().get(0), 0, "chosen", "KEY", MASTER, Actor.SERVER))
                .hasMessageContaining("master-secret");
        assertThat(keys.list(0)).isEmpty();

        assertThat(keys.secret(create(besideAnArchive(MASTER), "protected", null)))
                .isNull();
        assertThat(keys.secret(create(besideAnArchive("none"), "accepted", null)))
                .isNotNull();
    }

    @Test
    void aKeyThatAnArchiveRevealsIsAFindingUnlessThatIsAccepted() {
        create(with(MASTER), "protected", null);
        assertThat(besideAnArchive(MASTER).findings()).isEmpty();
        create(with(null), "older", null);
        assertThat(besideAnArchive(null).findings()).hasSize(1);
        assertThat(besideAnArchive(MASTER).findings()).hasSize(1);
        assertThat(besideAnArchive("none").findings()).isEmpty();
        assertThat(with(null).findings()).isEmpty();
    }

    @Test
    void aKeyEndsWhenItsTokenWouldHaveExpired() {
        AccessKeyService keys = with(null);
        String id = create(keys, "brief", "digest").id();
        server.passes(Duration.ofSeconds(3_599));
        assertThat(keys.find(id)).isNotNull();
        server.passes(Duration.ofSeconds(1));
        assertThat(keys.find(id)).isNull();
    }

    @Test
    void aChosenSecretCanBeReadOnlyWithItsMasterSecret() {
        CatalogState state = server.catalogStore.state();
        AccessKeyEntry key =
                with(MASTER).chosen(state, state.users().get(0), 0, "web", "OWN", "the chosen one", Actor.SERVER);
        assertThat(with(MASTER).secret(key)).isEqualTo("the chosen one");
        assertThat(with(MASTER + "!").secret(key)).isNull();
        var unchecked = new AccessKeyEntry("web", "OWN", 0, key.secretSalt(), null, 0, -1, key.chosenSecret());
        assertThatThrownBy(() -> with(null).secret(unchecked)).hasMessageContaining("decrypted");
    }
}
