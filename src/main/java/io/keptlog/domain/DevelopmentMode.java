// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Locale;
import java.util.Set;

/**
 * Makes a server usable without a login. Only the command {@code keptlog dev} gives the server such an object, so no
 * setting can turn the mode on.
 *
 * @param hosts the names under which the server may be called besides localhost, as {@link #canonicalHost} returns them
 */
public record DevelopmentMode(Set<String> hosts) {
    /** The stream that the command creates, with the account id {@link #ACCOUNT_ID}. */
    public static final String STREAM = "dev";

    /** The default account, which every AWS key reaches unless the server knows the key or its id names another stream. */
    public static final String ACCOUNT_ID = "000000000000";

    /** The id and the secret of the AWS key that the command prints for the default account. */
    public static final String KEY = "test";

    /** Root's name and password, for the clients that insist on a login. */
    public static final String ROOT = "iggy";

    /** The data directory has this name, and contains a file of this name. */
    public static final String DIRECTORY = "keptlog-dev";

    /** Returns a host's name in lower case and without a final dot, neither of which changes its meaning. */
    public static String canonicalHost(String host) {
        return (host.endsWith(".") ? host.substring(0, host.length() - 1) : host).toLowerCase(Locale.ROOT);
    }
}
