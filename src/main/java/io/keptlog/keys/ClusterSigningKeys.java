// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import io.keptlog.access.SigningKey;
import io.keptlog.access.SigningKeys;
import io.keptlog.cluster.ClusterKeys;

/** The signing key that all brokers share. A rotation also replaces the key between brokers, which is stored beside it. */
public final class ClusterSigningKeys implements SigningKeys {
    private final ClusterKeys keys;

    public ClusterSigningKeys(ClusterKeys keys) {
        this.keys = keys;
    }

    @Override
    public SigningKey current() {
        return new SigningKey(keys.signing());
    }

    @Override
    public void rotate() {
        keys.rotate();
    }
}
