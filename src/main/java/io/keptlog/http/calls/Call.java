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
 * @param bytes of the whole request, of which the body takes {@code length} at {@code offset}
 */
@SuppressWarnings("ArrayRecordComponent") // The calls share the array, and are never compared.
record Call(
        String path,
        @Nullable String query,
        Map<String, String[]> parameters,
        Map<String, String> headers,
        byte[] bytes,
        int offset,
        int length) {}
