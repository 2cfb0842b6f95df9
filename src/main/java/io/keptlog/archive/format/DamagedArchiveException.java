// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The store has answered, but an object is missing or is not what was written. Trying again does not help. */
public final class DamagedArchiveException extends IOException {
    public DamagedArchiveException(String reason) {
        this(reason, null);
    }

    public DamagedArchiveException(String reason, @Nullable Throwable cause) {
        super(reason, cause);
    }
}
