// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.service.users.UserService;
import io.keptlog.storage.StoreNode;
import java.time.InstantSource;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

@ExtendWith(OutputCaptureExtension.class)
class RootUserTest {
    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final UserService users = new UserService(node.catalog, new Pbkdf2Passwords(), InstantSource.system());

    private void start(String username) {
        RootUser.ensure(users, new RootUser.Credentials(username, "a password"), "http://127.0.0.1:3000");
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

    @ParameterizedTest
    @CsvSource({"'',is empty", "'two\nlines',line break", "geh\uFFFDim,LANG=C.UTF-8"})
    void aPasswordThatNobodyTypedStopsOnlyTheFirstStart(String password, String cause) {
        var given = new RootUser.Credentials("root", password);
        assertThatThrownBy(() -> RootUser.ensure(users, given, "")).hasMessageContainingAll("root-password", cause);
        assertThat(users.isEmpty()).isTrue();
        start("root");
        assertThatCode(() -> RootUser.ensure(users, given, "")).doesNotThrowAnyException();
    }
}
