// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.calls;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One call of a shared request, as docs/formats.md describes it.
 *
 * @param path not yet decoded
 * @param query not yet decoded; null if there is none
 * @param headers by their names in lower case
 * @param body a copy, so that a slow call does not keep the bodies of the others
 * @param sizeBytes of its head and its body
 */
@SuppressWarnings("ArrayRecordComponent") // Calls are never compared.
record Call(
        String path,
        @Nullable String query,
        Map<String, String[]> parameters,
        Map<String, String> headers,
        byte[] body,
        int sizeBytes) {}
