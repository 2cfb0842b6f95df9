// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/** A process that runs out of descriptors: whatever needs a new one fails, and what is open goes on working. */
public final class ScarceFiles extends InterceptedFiles {
    private volatile Predicate<Path> refused = path -> false;

    public ScarceFiles(FileLayer below) {
        super(below);
    }

    public void runOutAfter(int opens) {
        var left = new AtomicInteger(opens);
        refused = path -> left.getAndDecrement() <= 0;
    }

    public void runOutIn(Path directory) {
        refused = path -> directory.equals(path.getParent());
    }

    public void recover() {
        refused = path -> false;
    }

    private void takeDescriptor(Path path) throws NoDescriptorException {
        if (refused.test(path)) {
            throw new NoDescriptorException("too many open files");
        }
    }

    @Override
    protected <T> T around(Event event, Operation<T> operation) throws IOException {
        if (event.call() == Call.OPEN || event.call() == Call.CREATE || event.call() == Call.LIST) {
            takeDescriptor(event.path());
        }
        return operation.run();
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        takeDescriptor(directory);
        super.syncDirectory(directory);
    }

    @Override
    public StoreDirectory openDirectory(Path directory) throws IOException {
        takeDescriptor(directory);
        return super.openDirectory(directory);
    }
}
