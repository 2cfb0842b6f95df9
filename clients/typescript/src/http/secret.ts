// SPDX-License-Identifier: Apache-2.0
// This type is public, so it stays apart from the files whose declarations need Node's types.

/** A token or a password, or a function that returns the present one. The library calls the function often. */
export type Secret = string | (() => string | Promise<string>);
