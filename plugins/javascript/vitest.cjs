const path = require("node:path");
const { openPool } = require("./src/pool.cjs");

/**
 * @param {import("./vitest.cjs").Options} [options]
 * @returns {import("vitest/config", { with: { "resolution-mode": "import" } }).Plugin}
 */
exports.quorate = (options) => ({
  name: "quorate",
  // Vite reads the same configuration when it builds or serves the application.
  apply: () => process.env.VITEST !== undefined,
  async config(config) {
    const test = (config.test ??= {});
    const file = Reflect.get(config, "configFile");
    const folder = typeof file === "string" ? path.dirname(file) : (test.root ?? config.root ?? ".");
    test.provide = { ...test.provide, quoratePool: await openPool(options, folder) };
    test.globalSetup = [path.join(__dirname, "src", "vitest-projects.mjs"), ...[test.globalSetup ?? []].flat()];
  },
});
