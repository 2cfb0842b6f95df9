// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TomcatFieldsTest {
    static final class Changed {
        static ByteBuffer nowStatic;

        final ByteBuffer nowFinal = ByteBuffer.allocate(0);
        byte[] nowAnArray;
    }

    /** A server only warns of it, so this is what tells whoever upgrades Tomcat. */
    @Test
    void theTomcatOfThisBuildHasThemAll() {
        assertThat(TomcatFields.FOUND).isNotNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"gone", "nowStatic", "nowFinal", "nowAnArray"})
    void aChangedFieldCountsAsMissing(String name) {
        assertThatThrownBy(() -> TomcatFields.find(Changed.class, name, ByteBuffer.class))
                .isInstanceOf(NoSuchFieldException.class)
                .hasMessage("Changed." + name);
    }
}
