import js from "@eslint/js";
import typescript from "typescript-eslint";

// TypeScript finds undefined names, and knows those of Node.js.
export default [
  js.configs.recommended,
  ...typescript.configs.recommended.map((config) => ({ ...config, files: ["**/*.?ts"] })),
  { rules: { curly: "error", eqeqeq: "error", "max-len": ["error", 120], "no-undef": "off" } },
];
