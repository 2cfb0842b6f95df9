// SPDX-License-Identifier: Apache-2.0

/** What waits in the table, from all processes. */
export interface OutboxHealth {
  rows: number;
  /** How many rows the server has refused. */
  refused: number;
  /** The seconds since the oldest row was written, or 0. */
  age: number;
  /** The reason for one of the refused rows. */
  error: string | undefined;
}
