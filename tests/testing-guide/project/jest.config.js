const { withQuorate } = require("quorate-testing/jest");

module.exports = withQuorate(
  { testTimeout: 120_000, transform: {}, globalSetup: "./global-setup.cjs" },
  { seed: "seed.yaml" },
);
