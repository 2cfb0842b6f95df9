// SPDX-License-Identifier: Apache-2.0

/** Names a job by its id, its position or both. The first answer adds the position, which is cheaper to look up. */
export interface JobAddress {
  id: string | undefined;
  position: { readonly partition: number; readonly offset: number } | undefined;
}
