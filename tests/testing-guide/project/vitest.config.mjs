import { quorate } from "quorate-testing/vitest";

export default {
  plugins: [quorate({ seed: "seed.yaml" })],
  test: { globals: true, testTimeout: 120_000, hookTimeout: 120_000, globalSetup: "global-setup.cjs" },
};
