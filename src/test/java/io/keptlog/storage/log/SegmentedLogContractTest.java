// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.CompressionContract;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.file.FileLayer;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** The contract on real files. */
class SegmentedLogContractTest extends CompressionContract {
    @TempDir
    Path directory;

    private StoreFixture fixture;

    @BeforeEach
    void open() {
        fixture = new StoreFixture(FileLayer.system(), directory.resolve("data"));
    }

    @AfterEach
    void close() {
        fixture.close();
    }

    @Override
    protected PartitionLog create(LogOptions options) {
        return fixture.create(options);
    }

    @Override
    protected void delete(PartitionLog log) {
        fixture.delete(log);
    }
}
