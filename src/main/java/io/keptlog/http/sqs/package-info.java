// SPDX-License-Identifier: Apache-2.0
/** The JSON protocol of Amazon SQS: its requests, replies and errors. */
@NullMarked
package io.keptlog.http.sqs;

import org.jspecify.annotations.NullMarked;
