const path = require("node:path");
const { openPool } = require("./src/pool.cjs");

const setup = path.join(__dirname, "src", "vitest-setup.mjs");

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
    if (test.sequence?.hooks === "parallel") {
      throw new Error('Quorate must be reset before other hooks run. Remove sequence.hooks: "parallel".');
    }
    const port = await openPool(options, path.resolve(test.root ?? config.root ?? "."));
    test.setupFiles = [setup, ...[test.setupFiles ?? []].flat()];
    test.sequence = { ...test.sequence, setupFiles: "list" };
    test.provide = { ...test.provide, quoratePool: port };
    test.globalSetup = [path.join(__dirname, "src", "vitest-check.mjs"), ...[test.globalSetup ?? []].flat()];
  },
});
