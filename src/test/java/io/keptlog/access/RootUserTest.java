// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.service.users.UserService;
import io.keptlog.storage.StoreNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.InstantSource;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

@ExtendWith(OutputCaptureExtension.class)
class RootUserTest {
    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final UserService users = new UserService(node.catalog, new Pbkdf2Passwords(), InstantSource.system());

    @TempDir
    Path data;

    private void start(String username) {
        RootUser.ensure(users, new RootUser.Credentials(username, "a password"), data, "http://127.0.0.1:3000");
    }

    @Test
    void aNameThatIsNoUserOfAnOldDirectoryIsToldInTheLog(CapturedOutput log) {
        start("first");
        start("first");
        assertThat(log).contains("created user 'first'").doesNotContain("does not exist");
        start("second");
        assertThat(users.findByName("second")).isNull();
        assertThat(log)
                .contains("User 'second' does not exist")
                .contains("KEPTLOG_DATA_DIR")
                .doesNotContain("a password");
    }

    @Test
    void aGeneratedPasswordGoesToAPrivateFileAndNotToTheLog(CapturedOutput log) throws IOException {
        Path file = data.resolve("secret/root-password");
        RootUser.ensure(users, null, data, "");

        String password = Files.readString(file).strip();
        assertThat(users.isPasswordOfRoot(password)).isTrue();
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        assertThat(log).contains(file.toString()).doesNotContain(password);

        Files.delete(file);
        RootUser.ensure(users, null, data, "");
        assertThat(file).doesNotExist();
    }

    @Test
    void noUserIsCreatedWhoseGeneratedPasswordCannotBeStored() throws IOException {
        Files.createFile(data.resolve("secret"));
        assertThatThrownBy(() -> RootUser.ensure(users, null, data, "")).hasMessageContaining("KEPTLOG_ROOT_PASSWORD");
        assertThat(users.isEmpty()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({
        "'',is empty",
        "'two\nlines',line break",
        "geh\uFFFDim,LANG=C.UTF-8",
        "${ROOT_PASSWORD},variable",
        "$(ROOT_PASSWORD),variable",
        "{{ root_password }},variable"
    })
    void aPasswordThatNobodyTypedStopsOnlyTheFirstStart(String password, String cause) {
        var given = new RootUser.Credentials("root", password);
        assertThatThrownBy(() -> RootUser.ensure(users, given, data, ""))
                .hasMessageContainingAll("root-password", cause);
        assertThat(users.isEmpty()).isTrue();
        start("root");
        assertThatCode(() -> RootUser.ensure(users, given, data, "")).doesNotThrowAnyException();
    }
}
