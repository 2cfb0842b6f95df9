// SPDX-License-Identifier: Apache-2.0
/** The headers and warnings of replies. Handlers send them through these lists; CORS, openapi.yaml and the reference are derived from them. */
@NullMarked
package io.keptlog.http.headers;

import org.jspecify.annotations.NullMarked;
