// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import io.keptlog.access.SigningKey;
import io.keptlog.access.SigningKeys;
import io.keptlog.cluster.ClusterKeys;
import io.keptlog.service.FormatGate;
import io.keptlog.storage.Format;

/** The signing key that all brokers share. A rotation also replaces the key between brokers, which is stored beside it. */
public final class ClusterSigningKeys implements SigningKeys {
    private final ClusterKeys keys;
    private final FormatGate gate;

    public ClusterSigningKeys(ClusterKeys keys, FormatGate gate) {
        this.keys = keys;
        this.gate = gate;
    }

    @Override
    public SigningKey current() {
        return new SigningKey(keys.signing());
    }

    @Override
    public void rotate() {
        // A broker of an earlier release reads the keys only at its start.
        gate.require(Format.BALANCES, "Rotations of the signing key");
        keys.rotate();
    }
}
