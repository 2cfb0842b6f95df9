// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.Locale;

/** The part of a message's way that the latency includes. */
public enum Workload {
    /** From a request with a batch to its acknowledgement. */
    @JsonProperty("produce")
    PRODUCE,
    /** From a request to the batch that it returns. */
    @JsonProperty("poll")
    POLL,
    /** From sending a message on one connection to reading it on another. */
    @JsonProperty("end-to-end")
    END_TO_END;

    /** The name in options and reports. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
