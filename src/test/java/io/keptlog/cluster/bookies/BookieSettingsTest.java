// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

class BookieSettingsTest {
    @ParameterizedTest
    @CsvSource({
        ", , SYNCED",
        "TRUE, yes, SYNCED",
        "On, 1, SYNCED",
        "'[true, false]', t, SYNCED",
        "False, , NOT_SYNCED",
        "no, , NOT_SYNCED",
        "OFF, true, NOT_SYNCED",
        "0, , NOT_SYNCED",
        ", n, NOT_SYNCED",
        "'[f, true]', , NOT_SYNCED",
        "${env:SYNC}, off, NOT_SYNCED",
        "${env:SYNC}, , UNVERIFIED",
        "true, ${sys:write:-true}, UNVERIFIED",
        "'', , UNVERIFIED",
        "maybe, , UNVERIFIED"
    })
    void aBookieIsSyncedOnlyIfThatIsCertain(
            @Nullable String syncData, @Nullable String writeData, JournalSync expected) {
        ObjectNode configuration = JsonNodeFactory.instance.objectNode().put("httpServerEnabled", "true");
        if (syncData != null) {
            configuration.put("journalSyncData", syncData);
        }
        if (writeData != null) {
            configuration.put("journalWriteData", writeData);
        }
        assertThat(BookieSettings.of(configuration).journalSync()).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "{}", "[]", "null", "{\"status\": \"ok\"}"})
    void theAnswerOfAnotherProgramSaysNothing(String reply) {
        assertThat(BookieSettings.of(JsonMapper.shared().readTree(reply))).isEqualTo(BookieSettings.UNKNOWN);
    }

    @ParameterizedTest
    @CsvSource({
        "/data, /data, true",
        "/data/journal, /data, true",
        "/data, /data/ledgers, true",
        "/tmp/bk-txn, , true",
        ", , true",
        "/data/journal, /data/ledgers, false",
        "/data, /data-2, false",
        "'[/journal/1, /disk/2]', '[/disk/2, /ledgers/1]', true",
        "'[/journal/1, /journal/2]', '[/ledgers/1, /ledgers/2]', false",
        "'', /tmp/ledgers, true",
        "/data/../journal, /data, false",
        "/data/${env:JOURNAL}, /data, false",
        "'/journal/1,/journal/2', '/ledgers/1,/ledgers/2', false",
        "'/journal/1,/disk/2', '/ledgers/1,/disk/2', true"
    })
    void aJournalSharesTheDiskIfItsDirectoryShowsIt(
            @Nullable String journal, @Nullable String ledgers, boolean shared) {
        ObjectNode configuration = JsonNodeFactory.instance.objectNode();
        if (journal != null) {
            configuration.put("journalDirectories", journal);
        }
        if (ledgers != null) {
            configuration.put("ledgerDirectories", ledgers);
        }
        assertThat(BookieSettings.journalSharesDisk(configuration)).isEqualTo(shared);
    }
}
