// SPDX-License-Identifier: Apache-2.0
// The build puts these in place of the globals of the same names, in every module. A test's fake timers then neither
// stop the library nor make its requests time out. Jest replaces the globals, but not Node's modules.
export { performance } from "node:perf_hooks";
export { clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from "node:timers";
