// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

/** A handler's exception that has something better to say about its failure than its stack trace. */
public interface Detailed {
    /** Empty for nothing. */
    String detail();
}
