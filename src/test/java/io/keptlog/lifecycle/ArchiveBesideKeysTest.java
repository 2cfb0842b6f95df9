// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Keptlog;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cli.Commands;
import io.keptlog.domain.Finding;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.Actor;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A new archive gets no access key that it would reveal. */
class ArchiveBesideKeysTest {
    @TempDir
    Path directory;

    private Path data;
    private String url;

    @BeforeEach
    void makeAnArchive() throws IOException {
        data = directory.resolve("data");
        url = newArchive("nas");
        try (var node = new StoreNode(FileLayer.system(), data)) {
            addOwner(node.catalog);
        }
    }

    static void addOwner(Catalog catalog) {
        catalog.change(state -> new CatalogChange.StreamCreated(state.nextStreamId(), 1, "of-keys", Map.of()));
        catalog.change(state -> new CatalogChange.UserCreated(
                new UserEntry(state.nextUserId(), 0, "owner", "hash", true, 0, null, null, new TreeMap<>())));
    }

    static void addKey(Catalog catalog, @Nullable String masterSecretCheck) {
        catalog.change(state -> new CatalogChange.AccessKeyCreated(
                state.users().lastKey(),
                new AccessKeyEntry("web", "KEY", state.streams().lastKey(), "AB", masterSecretCheck, 1, -1)));
    }

    private void addKey(@Nullable String masterSecretCheck) {
        try (var node = new StoreNode(FileLayer.system(), data)) {
            addKey(node.catalog, masterSecretCheck);
        }
    }

    private String newArchive(String name) throws IOException {
        String made = "file://" + directory.resolve(name);
        try (ObjectStore store = ArchiveUrl.parse(made).open()) {
            ArchiveMarker.init(store);
        }
        return made;
    }

    private void start(String archive) {
        ArchiveBesideKeys.check(FileLayer.system(), data, archive);
    }

    private int backUp() {
        return Commands.run("backup", "--to", url, "--data-dir", data.toString())
                .orElseThrow();
    }

    @Test
    void aFirstArchiveIsRefusedEvenIfItDoesNotAnswer() {
        addKey(null);
        assertThatThrownBy(() -> start(url)).hasMessageContainingAll("master-secret", "none");
        assertThatThrownBy(() -> start(url + "-unmounted")).hasMessageContaining("master-secret");
        assertThat(backUp()).isEqualTo(2);

        addKey("a check");
        assertThatCode(() -> start(url)).doesNotThrowAnyException();
        assertThat(backUp()).isZero();
    }

    @Test
    void aServerThatHasBothStartsButGetsNoOtherArchive() throws IOException {
        assertThat(backUp()).isZero();
        addKey(null);
        assertThatCode(() -> start(url)).doesNotThrowAnyException();
        assertThatCode(() -> start(url + "-unmounted")).doesNotThrowAnyException();
        assertThat(backUp()).isZero();

        String other = newArchive("other");
        assertThatThrownBy(() -> start(other)).hasMessageContaining("master-secret");
    }

    @Test
    void aBackupOfARunningServerCountsAsItsArchive() {
        try (var server = Keptlog.application()
                .run("--server.port=0", "--server.address=127.0.0.1", "--keptlog.data-dir=" + data)) {
            AccessKeyService keys = server.getBean(AccessKeyService.class);
            var stream = new Identifier.Name("of-keys");
            assertThat(backUp()).isZero();

            assertThatThrownBy(() -> keys.create(UserEntry.ROOT_ID, stream, "new", Actor.SERVER))
                    .hasMessageContainingAll("master-secret", "none");

            addKey(server.getBean(Catalog.class), null);
            assertThat(keys.findings())
                    .extracting(Finding::reason)
                    .containsExactly(Finding.Reason.ACCESS_KEYS_UNPROTECTED);
        }
    }
}
