// A global set-up. Vitest does not always pass a plugin of the root configuration on to the projects, so this does.
import { fileURLToPath } from "node:url";

/** @param {import("vitest/node").TestProject} root */
export default function addSetupToProjects(root) {
  const setup = fileURLToPath(new URL("vitest-setup.mts", import.meta.url));
  for (const { config } of root.isRootProject() ? root.vitest.projects : [root]) {
    if (config.browser.enabled) {
      continue;
    }
    if (config.sequence.hooks === "parallel") {
      throw new Error('Quorate must be reset before other hooks run. Remove sequence.hooks: "parallel".');
    }
    config.setupFiles = [setup, ...config.setupFiles.filter((file) => file !== setup)];
    config.sequence.setupFiles = root.vitest.config.sequence.setupFiles = "list";
  }
}
