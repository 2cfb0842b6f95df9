// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.ImmutableRangeSet;
import org.mockito.Mockito;

/** Mocks of {@link GroupActions} for a server that has no recovery reports. */
public final class MockActions {
    private MockActions() {}

    public static GroupActions withoutReports() {
        GroupActions actions = Mockito.mock(GroupActions.class);
        Mockito.when(actions.reportedOffsets(Mockito.any(), Mockito.anyLong())).thenReturn(ImmutableRangeSet.of());
        return actions;
    }
}
