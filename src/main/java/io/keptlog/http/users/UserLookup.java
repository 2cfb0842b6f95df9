// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.extras.Setting;
import io.keptlog.service.users.Actor;
import io.keptlog.service.users.UserService;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.stereotype.Component;

/** Finds the user whom a request names by id, by name or as {@code me}. */
@Component
class UserLookup {
    static final String FIELD = "user_id";
    static final String USER_PATH = "/users/{user_id}";
    static final String NEEDS = "For another user, needs manage_users and every permission that this user has.";

    private static final String MYSELF = "me";

    private final UserService users;
    private final AccessControl access;

    UserLookup(UserService users, AccessControl access) {
        this.users = users;
        this.access = access;
    }

    /** The user whose keys or tokens a request is about, and the caller who may act for them. */
    record Owner(UserEntry user, Actor actor) {
        int id() {
            return user.id();
        }
    }

    @Nullable
    UserEntry find(String text) {
        return text.equals(MYSELF) ? users.find(access.caller().userId()) : users.find(Identifier.parse(text, FIELD));
    }

    static KeptlogException absent(ErrorCode code, String user) {
        return new KeptlogException(code, "User '" + user + "' does not exist.", FIELD);
    }

    /**
     * Also checks the request's extras, and refuses those that name somebody else: ignoring one would hand out or delete the wrong user's key.
     *
     * @param inPath null for the routes without a user in their path, which mean the caller unless their body names another
     */
    Owner owner(
            @Nullable String inPath,
            @Nullable String inBody,
            HttpServletRequest request,
            HttpServletResponse response) {
        String named = inPath != null ? inPath : inBody != null ? inBody : MYSELF;
        UserEntry user = find(named);
        if (user == null) {
            access.manageUsers();
            throw absent(ErrorCode.RESOURCE_NOT_FOUND, named);
        }
        Actor actor = access.actingFor(user.id());
        if (inPath != null && inBody != null && !means(inBody, user)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_COMMAND, "The path and the member 'user' name different users.", "user");
        }
        RouteExtras.check(
                request,
                response,
                () -> Stream.of("user", "username", FIELD)
                        .map(name -> Setting.of(
                                name, "For another user, begin the path with /users/NAME.", text -> means(text, user)))
                        .toList());
        return new Owner(user, actor);
    }

    private boolean means(String text, UserEntry user) {
        UserEntry found = find(text);
        return found != null && found.id() == user.id();
    }
}
