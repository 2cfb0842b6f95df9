// SPDX-License-Identifier: Apache-2.0
/** What Amazon SQS means in terms of topics, groups and events. Receiving is in {@code service.groups}. */
@NullMarked
package io.keptlog.service.sqs;

import org.jspecify.annotations.NullMarked;
