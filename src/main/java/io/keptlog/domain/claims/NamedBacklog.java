// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * What a group knows about the names of its unfinished jobs in one partition.
 *
 * @param hasNames whether a job that it has read has a name and is no dead letter
 * @param unreadOffset the offset from which it has not read all messages
 */
public record NamedBacklog(boolean hasNames, long unreadOffset) {}
