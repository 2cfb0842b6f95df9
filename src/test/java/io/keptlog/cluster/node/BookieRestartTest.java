// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.node.LoneBookie.Copy;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.apache.bookkeeper.bookie.IndexPersistenceMgr;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.util.FileSystemUtils;

/** A copy of a running bookie's files is what a kill leaves. {@link BookieCrashIT} also cuts the power. */
class BookieRestartTest {
    private static final long LEDGER = 7;

    @TempDir
    Path directory;

    private Path copy(String from, String to) throws IOException {
        FileSystemUtils.copyRecursively(directory.resolve(from), directory.resolve(to));
        return directory.resolve(to);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aFenceOutlivesTheJournal(boolean hasEntries) throws Exception {
        try (var bookie = new LoneBookie(directory.resolve("first"))) {
            if (hasEntries) {
                bookie.add(LEDGER, 0).get();
                bookie.flush();
            }
            bookie.fence(LEDGER);
            copy("first/ledgers", "killed/ledgers");
        }
        Files.deleteIfExists(directory.resolve("killed/ledgers/current/lastMark"));

        try (var bookie = new LoneBookie(directory.resolve("killed"))) {
            assertThat(bookie.isFenced(LEDGER)).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1_024})
    void anIndexThatAPowerCutHasLeftEmptyBecomesThatOfAFencedLedger(int zeros) throws Exception {
        try (var bookie = new LoneBookie(directory.resolve("first"))) {
            bookie.add(LEDGER, 0).get();
            copy("first", "cut");
        }
        Path index = directory.resolve("cut/ledgers/current").resolve(IndexPersistenceMgr.getLedgerName(LEDGER));
        Files.createDirectories(index.getParent());
        Files.write(index, new byte[zeros]);

        try (var bookie = new LoneBookie(directory.resolve("cut"))) {
            assertThat(bookie.isFenced(LEDGER)).isTrue();
            assertThat(bookie.copyOf(LEDGER, 0)).isEqualTo(Copy.GOOD);
        }
    }

    /** Under a low limit of open files, a bookie closes the indexes of ledgers that are still being written. */
    @Test
    void indexesThatWereClosedForWantOfOpenFilesKeepTheirEntriesAndFences() throws Exception {
        int ledgers = 12;
        try (var bookie = new LoneBookie(directory.resolve("first"), 2)) {
            for (int i = 0; i < 2 * ledgers; i++) {
                bookie.add(i % ledgers, i / ledgers).get();
            }
            for (int ledger = 0; ledger < ledgers; ledger += 2) {
                bookie.fence(ledger);
            }
            bookie.flush();
            copy("first/ledgers", "killed/ledgers");
        }
        Files.deleteIfExists(directory.resolve("killed/ledgers/current/lastMark"));

        try (var bookie = new LoneBookie(directory.resolve("killed"), 2)) {
            for (int ledger = 0; ledger < ledgers; ledger++) {
                assertThat(bookie.isFenced(ledger)).isEqualTo(ledger % 2 == 0);
                assertThat(bookie.copyOf(ledger, 0)).isEqualTo(Copy.GOOD);
                assertThat(bookie.copyOf(ledger, 1)).isEqualTo(Copy.GOOD);
            }
        }
    }

    @Test
    void aTornRecordOfTheJournalReplacesNoGoodCopy() throws Exception {
        try (var bookie = new LoneBookie(directory.resolve("first"))) {
            bookie.add(LEDGER, 0).get();
        }
        try (var bookie = new LoneBookie(directory.resolve("first"))) {
            bookie.add(LEDGER, 0).get();
            bookie.add(LEDGER, 1).get();
            copy("first", "torn");
        }
        tearInJournal(0);
        tearInJournal(1);

        try (var bookie = new LoneBookie(directory.resolve("torn"))) {
            assertThat(bookie.copyOf(LEDGER, 0)).isEqualTo(Copy.GOOD);
            // A denial would tell a recovery that this entry was never acknowledged.
            assertThat(bookie.copyOf(LEDGER, 1)).isEqualTo(Copy.BAD);
        }
    }

    private void tearInJournal(long entryId) throws IOException {
        File[] journals = directory.resolve("torn/journal/current").toFile().listFiles();
        Arrays.sort(journals);
        Path newest = journals[journals.length - 1].toPath();
        byte[] bytes = Files.readAllBytes(newest);
        byte[] entry = LoneBookie.entry(LEDGER, entryId);
        int at = new String(bytes, ISO_8859_1).indexOf(new String(entry, ISO_8859_1));
        assertThat(at).isPositive();
        Arrays.fill(bytes, at + entry.length / 2, at + entry.length, (byte) 0);
        Files.write(newest, bytes);
    }
}
