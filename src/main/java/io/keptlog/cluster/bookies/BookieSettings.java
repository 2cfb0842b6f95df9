// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * What a bookie's configuration says about its journal, read as BookKeeper reads it. The admin server returns every value as raw text: a list as
 * {@code [a, b]}, and {@code ${…}} as it was written, which only the bookie can resolve.
 *
 * @param journalSharesDisk whether the journal is certainly on the same disk as the ledgers: in the same directory, one inside the other, or both in
 *     /tmp, as by default. If not, they may still share a disk; only the bookie's machine knows what is mounted where
 */
record BookieSettings(JournalSync journalSync, boolean journalSharesDisk) {
    static final BookieSettings UNKNOWN = new BookieSettings(JournalSync.UNVERIFIED, false);

    private static final String SYNC_DATA = "journalSyncData";
    private static final String WRITE_DATA = "journalWriteData";
    private static final Path TMP = Path.of("/tmp");

    static BookieSettings of(JsonNode configuration) {
        // A bookie with an admin server has the first of them. Another program on that port must not get the defaults.
        if (Stream.of("httpServerEnabled", SYNC_DATA, WRITE_DATA).noneMatch(configuration::has)) {
            return UNKNOWN;
        }
        return new BookieSettings(journalSync(configuration), journalSharesDisk(configuration));
    }

    private static JournalSync journalSync(JsonNode configuration) {
        List<JournalSync> both = List.of(byFlag(configuration.path(SYNC_DATA)), byFlag(configuration.path(WRITE_DATA)));
        if (both.contains(JournalSync.NOT_SYNCED)) {
            return JournalSync.NOT_SYNCED;
        }
        return both.contains(JournalSync.UNVERIFIED) ? JournalSync.UNVERIFIED : JournalSync.SYNCED;
    }

    /** The words are those of Commons Lang's {@code BooleanUtils}. Of a setting that is given twice, the first value counts. */
    private static JournalSync byFlag(JsonNode setting) {
        return switch (values(setting, "true").getFirst().toLowerCase(Locale.ROOT)) {
            case "true", "t", "yes", "y", "on", "1" -> JournalSync.SYNCED;
            case "false", "f", "no", "n", "off", "0" -> JournalSync.NOT_SYNCED;
            default -> JournalSync.UNVERIFIED;
        };
    }

    static boolean journalSharesDisk(JsonNode configuration) {
        List<String> journals = values(configuration.path("journalDirectories"), "");
        if (journals.equals(List.of(""))) {
            journals = values(configuration.path("journalDirectory"), "/tmp/bk-txn")
                    .subList(0, 1);
        }
        List<Path> ledgers = paths(values(configuration.path("ledgerDirectories"), "/tmp/bk-data"))
                .toList();
        return paths(journals)
                .anyMatch(j -> ledgers.stream()
                        .anyMatch(l -> j.startsWith(l)
                                || l.startsWith(j)
                                || (TMP.equals(j.getParent()) && TMP.equals(l.getParent()))));
    }

    private static Stream<Path> paths(List<String> directories) {
        return directories.stream()
                .filter(d -> !d.isEmpty() && !d.contains("${"))
                .flatMap(d -> {
                    try {
                        return Stream.of(Path.of(d).normalize());
                    } catch (InvalidPathException notOnThisSystem) {
                        return Stream.empty();
                    }
                });
    }

    /** At least one. */
    private static List<String> values(JsonNode setting, String absent) {
        String text = setting.isMissingNode() ? absent : setting.isString() ? setting.asString() : setting.toString();
        if (text.startsWith("[") && text.endsWith("]")) {
            text = text.substring(1, text.length() - 1);
        }
        return Stream.of(text.split(",", -1)).map(String::strip).toList();
    }
}
