// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.keptlog.cluster.ClusterKeys;
import io.keptlog.service.FormatGate;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import org.junit.jupiter.api.Test;

class ClusterSigningKeysTest {
    /** That broker would go on accepting the old key, and could no longer call the others. */
    @Test
    void nothingIsRotatedWhileABrokerOfAnEarlierReleaseRuns() {
        ClusterKeys stored = mock();
        Catalog catalog = mock();
        when(catalog.uses(Format.MOVE_TASKS)).thenReturn(true);
        var keys = new ClusterSigningKeys(stored, new FormatGate(catalog));

        assertThatThrownBy(keys::rotate).hasMessageContaining("until every broker of the cluster is upgraded");
        verify(stored, never()).rotate();

        when(catalog.uses(Format.BALANCES)).thenReturn(true);
        keys.rotate();
        verify(stored).rotate();
    }
}
