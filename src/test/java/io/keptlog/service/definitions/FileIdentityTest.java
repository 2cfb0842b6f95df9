// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.KnownFile;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FileIdentityTest {
    private static final String AT_THE_START = "start";

    /** @param users their names, each of which is one letter */
    private static FileIdentity identity(String name, String location, String users) {
        String text = "{name: '%s', users: {%s}}".formatted(name, users.replaceAll("\\w", "$0: {}, "));
        return new FileIdentity(
                new DefinitionsFile(text, Map.of()).parse(), location, location.startsWith(AT_THE_START));
    }

    private static KnownFile known(String id, int userId, String name, int notes) {
        var all = new LinkedHashMap<String, String>();
        for (int i = 0; i < notes; i++) {
            all.put("key" + i, "value");
        }
        return new KnownFile(id, userId, identity(name, "", "a").traits(), all);
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(textBlock = """
            one name,                            shop, pc:/a/x.yaml, abc, shop, ci:/b/y.yaml,  z,   sure
            two names at one place,              shop, pc:/a/x.yaml, abc, blog, pc:/a/x.yaml,  abc, none
            a name that is taken out,            shop, pc:/a/x.yaml, abc, '',   pc:/a/x.yaml,  ab,  none
            a name that is put in,               '',   pc:/a/x.yaml, abc, shop, pc:/a/x.yaml,  ab,  sure
            a name that is put in elsewhere,     '',   pc:/a/x.yaml, abc, shop, ci:/b/x.yaml,  ab,  guess
            the offered name,                    '',   '',           abc, file-id, '',         z,   sure
            a named part of a piped file,        '',   '',           abc, part, '',            ab,  none
            one place with less,                 '',   pc:/a/x.yaml, abc, '',   pc:/a/x.yaml,  '',  sure
            one place with more,                 '',   pc:/a/x.yaml, a,   '',   pc:/a/x.yaml,  abc, sure
            one place for two tenants,           '',   pc:/a/x.yaml, abc, '',   pc:/a/x.yaml,  abz, guess
            one path in two containers,          '',   c1:/a/x.yaml, abc, '',   c2:/a/x.yaml,  xyz, none
            another checkout,                    '',   pc:/a/x.yaml, ab,  '',   ci:/b/x.yaml,  a,   guess
            two teams that share a user,         '',   pc:/a/x.yaml, ab,  '',   pc:/b/x.yaml,  bc,  none
            two files that share most users,     '',   pc:/a/x.yaml, abc, '',   pc:/a/y.yaml,  abd, none
            a pipe,                              '',   pc:/a/x.yaml, abc, '',   '',            ab,  guess
            a small part through a pipe,         '',   '',           abc, '',   '',            a,   none
            a whole file after a small part,     '',   '',           a,   '',   '',            abc, none
            the file of the server,              '',   start/x.yaml, abc, '',   start/x.yaml,  z,   sure
            the file of the server at a new path,'',   start/x.yaml, abc, '',   start/y.yaml,  ab,  sure
            another file for the server,         '',   start/x.yaml, abc, '',   start/y.yaml,  z,   guess
            a copy of the file of the server,    '',   start/x.yaml, abc, '',   pc:/a/x.yaml,  ab,  guess
            a file beside that of the server,    '',   start/x.yaml, abc, '',   pc:/a/x.yaml,  z,   none
            """)
    void aFileIsANewVersionOfAnotherOnlyIfThatIsClear(
            String about,
            String earlierName,
            String earlierLocation,
            String earlierUsers,
            String name,
            String location,
            String users,
            String expected) {
        var earlier = new KnownFile(
                "id", 0, identity(earlierName, earlierLocation, earlierUsers).traits(), Map.of());

        assertThat(identity(name, location, users)
                        .earlierVersion(List.of(earlier))
                        .map(match -> match.isSure() ? "sure" : "guess")
                        .orElse("none"))
                .as(about)
                .isEqualTo(expected);
    }

    @Test
    void manyFilesPushOutNeitherThoseOfOtherUsersNorNamedOnes() {
        var files = new ArrayList<>(List.of(known("of another", 1, "", 1), known("named", 2, "shop", 1)));
        while (files.size() <= FileIdentity.FILES_MAX) {
            files.add(known("piped" + files.size(), 2, "", 1));
        }

        assertThat(FileIdentity.limited(files))
                .map(KnownFile::id)
                .hasSize(FileIdentity.FILES_MAX)
                .startsWith("of another", "named", "piped3");
    }

    @Test
    void temporaryFilesPushOutNeitherNamedOnesNorThatOfTheServer() {
        var files = new ArrayList<>(List.of(
                known("named", 1, "shop", 1),
                new KnownFile("server", 1, identity("", AT_THE_START, "a").traits(), Map.of())));
        while (files.size() <= FileIdentity.FILES_MAX) {
            String path = "/tmp/" + files.size();
            files.add(new KnownFile(path, 1, identity("", path, "a").traits(), Map.of()));
        }

        assertThat(FileIdentity.limited(files)).map(KnownFile::id).startsWith("named", "server", "/tmp/3");
    }

    @Test
    void aNewFileWithoutANameIsRememberedAmongManyNamedOnes() {
        var files = new ArrayList<KnownFile>();
        while (files.size() < FileIdentity.FILES_MAX) {
            files.add(known("named" + files.size(), 1, "shop" + files.size(), 1));
        }
        files.add(known("new", 1, "", 1));

        assertThat(FileIdentity.limited(files))
                .map(KnownFile::id)
                .startsWith("named1")
                .endsWith("new");
    }

    @Test
    void theLargestFileLosesItsOldestNotes() {
        List<KnownFile> kept = FileIdentity.limited(
                List.of(known("small", 1, "a", 2), known("large", 2, "b", FileIdentity.NOTES_MAX)));

        assertThat(kept.getFirst().notes()).hasSize(2);
        assertThat(kept.getLast().notes()).hasSize(FileIdentity.NOTES_MAX - 2).doesNotContainKeys("key0", "key1");
    }
}
