// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.archive.commit.RefusedException;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.file.SimulatedFiles;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Garage accepts a conditional write and ignores its condition. */
@Tag("long")
class GarageTest {
    @Test
    void itNeedsTheSettingSingleWriter(@TempDir Path directory) throws IOException {
        try (var garage = S3Server.garage(directory);
                ObjectStore store = S3Server.url(garage.port, "node").open();
                var machine = new Machine(store)) {
            assertThat(ArchiveMarker.init(store)).isTrue();
            machine.create();
            machine.append(0, 20);
            assertThatThrownBy(machine::commit).hasMessageContaining("keptlog.archive.single-writer=true");

            machine.committer = machine.committer(true);
            assertThat(machine.commit()).isEqualTo(Machine.restored(store));
            assertThat(machine.committer.isUnfenced()).isTrue();

            var takeOver = new RestoreRequest(Machine.DATA, null, null, false, true);
            assertThat(Machine.restore(store, new SimulatedFiles(3), takeOver).warnings())
                    .anyMatch(line -> line.contains("old server is stopped"));
            machine.append(0, 1);
            assertThatThrownBy(machine::commit).isInstanceOf(RefusedException.class);
        }
    }
}
