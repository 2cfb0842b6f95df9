// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.http.ServerTest;
import org.junit.jupiter.api.Test;

/** Each start lists the readers to whom the upgrade has given poll_messages, until somebody sets their permissions. */
@ServerTest
class UpgradedReadersTest extends DefinitionsFixture {
    private UserEntry user() {
        return catalog.state().findUser(new Identifier.Name(web));
    }

    @Test
    void aFileThatTakesItAwayAgainSaysSoOnce() {
        String reader = "users: {web: {permissions: {global: {read_streams: true}}}}";
        apply(reader);
        Permissions stored = user().permissions();
        catalog.change(state -> new CatalogChange.PermissionsChanged(user().id(), stored.withPollForReaders(), stored));

        assertThat(warnings(apply(reader)))
                .filteredOn(text -> text.contains("add poll_messages"))
                .hasSize(1);
        assertThat(user().permissions()).isEqualTo(stored);
        assertThat(warnings(apply(reader))).noneMatch(text -> text.contains("add poll_messages"));
    }

    @Test
    void aFileThatDeclaresWhatTheUpgradeHasGivenEndsTheListing() {
        apply("users: {web: {permissions: {global: {read_streams: true}}}}");
        Permissions stored = user().permissions();
        catalog.change(state -> new CatalogChange.PermissionsChanged(user().id(), stored.withPollForReaders(), stored));

        apply("users: {web: {status: active}}");
        assertThat(user().permissionsBeforeUpgrade()).isEqualTo(stored);

        apply("users: {web: {permissions: {global: {read_streams: true, poll_messages: true}}}}");
        assertThat(user().permissionsBeforeUpgrade()).isNull();
        assertThat(user().permissions()).isEqualTo(stored.withPollForReaders());
    }
}
