// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemUserTest {
    @Test
    void aUserWhomJavaCannotNameIsFoundAsTheOwnerOfAFile(@TempDir Path own) throws IOException {
        assertThat(SystemUser.name("keptlog", own)).isEqualTo("keptlog");
        assertThat(SystemUser.name("?", own)).isEqualTo(Files.getOwner(own).getName());
        assertThat(SystemUser.name("?", own.resolve("missing"))).isEqualTo("unknown");
    }
}
