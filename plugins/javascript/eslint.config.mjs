import js from "@eslint/js";

// TypeScript finds undefined names, and knows those of Node.js.
export default [
  js.configs.recommended,
  { rules: { curly: "error", eqeqeq: "error", "max-len": ["error", 120], "no-undef": "off" } },
];
