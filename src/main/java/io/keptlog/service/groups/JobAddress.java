// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.service.groups.ClaimService.GroupName;

/**
 * Names one job of a group by its position.
 *
 * @param partitionId unsigned 32-bit number
 * @param id says which id the message there must have, because a purge or a restore can give its offset to another message
 */
public record JobAddress(GroupName group, long partitionId, long offset, MessageSearch id) {}
