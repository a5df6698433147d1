// A plugin of the root configuration does not reach the projects, whose tests would then share a cluster.

/** @param {import("vitest/node").TestProject} project */
export default function check({ vitest }) {
  const isSetUp = vitest.projects.some(({ config }) => config.setupFiles.some(isOurs));
  if (!isSetUp && !vitest.config.project?.length) {
    throw new Error("No project has the plugin quorate(). Add it to their plugins, or give them extends: true.");
  }
}

/** @param {string} file */
function isOurs(file) {
  return file.endsWith("/src/vitest-setup.mjs");
}
