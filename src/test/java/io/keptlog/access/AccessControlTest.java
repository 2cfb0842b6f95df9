// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.Permissions.GlobalPermissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.users.UserService;
import io.keptlog.service.users.UserService.PasswordHashing;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.StoreNode;
import java.time.InstantSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.security.core.context.SecurityContextHolder;

/** What changes while a request is being served. AuthorizationTest has what each permission allows. */
class AccessControlTest {
    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final Catalog catalog = node.catalog;
    private final UserService users = new UserService(catalog, ServiceFixture.NO_HASHING, InstantSource.system());

    @BeforeEach
    void theFirstUser() {
        users.createRoot("root", "word");
    }

    @AfterEach
    void nobodyIsLoggedIn() {
        SecurityContextHolder.clearContext();
    }

    @Test
    void aUserThatIsGoneOrInactiveIsNobody() {
        var access = new AccessControl(users);
        UserEntry user = users.create("leaving", "word", true, new Permissions(GlobalPermissions.ALL, null));
        Caller.of(user, null).enter();
        access.readStreams();
        users.update(user.id(), null, false);
        Refusal.expect(ErrorCode.UNAUTHENTICATED, access::readStreams);
        users.delete(user.id());
        Refusal.expect(ErrorCode.UNAUTHENTICATED, access::readStreams);
        SecurityContextHolder.clearContext();
        Refusal.expect(ErrorCode.UNAUTHENTICATED, access::caller);
    }

    @Test
    void aPermissionThatIsTakenAwayWhileAPasswordIsHashedIsNotGranted() {
        var manageUsers = new Permissions(
                new GlobalPermissions(false, false, true, false, false, false, false, false, false, false), null);
        var manageStreamsToo = new Permissions(
                new GlobalPermissions(false, false, true, false, true, false, false, false, false, false), null);
        UserEntry manager = users.create("manager", "word", true, manageStreamsToo);
        var meanwhile = new PasswordHashing() {
            @Override
            public String hash(String password) {
                users.changePermissions(manager.id(), manageUsers);
                return password;
            }

            @Override
            public boolean matches(String password, String hash) {
                return password.equals(hash);
            }
        };
        var slow = new UserService(catalog, meanwhile, InstantSource.system());
        Caller.of(manager, null).enter();
        UserService allowed = slow.provided(new AccessControl(slow).granting(manageStreamsToo));
        Refusal.expect(ErrorCode.UNAUTHORIZED, () -> allowed.create("accomplice", "word", true, manageStreamsToo));
        assertThat(users.findByName("accomplice")).isNull();
    }
}
