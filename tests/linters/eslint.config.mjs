// For tests/lint: ESLint's recommended rules. The console runs in a browser, and tests run in Node.
import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { files: ["client/console/page/**"], languageOptions: { globals: globals.browser } },
  { files: ["tests/**"], languageOptions: { globals: globals.node } },
];
