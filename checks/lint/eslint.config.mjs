// SPDX-License-Identifier: Apache-2.0
import js from "@eslint/js";
import globals from "globals";

const CONSOLE = ["src/main/resources/console/**"];

export default [
  js.configs.recommended,
  { files: CONSOLE, languageOptions: { globals: globals.browser } },
  { ignores: CONSOLE, languageOptions: { globals: globals.node } },
];
