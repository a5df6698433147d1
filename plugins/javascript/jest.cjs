const path = require("node:path");
const { openPool } = require("./src/pool.cjs");

/**
 * @typedef {object} Config
 * @property {object} [globals]
 * @property {string[]} [setupFiles]
 * @property {string[]} [setupFilesAfterEnv]
 * @property {string[]} [unmockedModulePathPatterns]
 * @property {(string | Config)[]} [projects]
 */

/**
 * @param {Config | Promise<Config> | (() => Config | Promise<Config>)} config
 * @param {import("./jest.cjs").Options} [options]
 */
exports.withQuorate = (config, options) => {
  const folder = folderOfCaller();
  return async () => {
    const given = await (typeof config === "function" ? config() : config);
    if (given && "seed" in given && typeof given.seed === "string") {
      throw new Error('The seed of Quorate belongs in the second argument: withQuorate({}, { seed: "seed.yaml" }).');
    }
    return addSetup(given ?? {}, await openPool(options, folder));
  };
};

/**
 * @param {string | Config} config
 * @param {number} port
 * @returns {Config}
 */
function addSetup(config, port) {
  if (typeof config === "string") {
    throw new Error(`The project ${config} has its own configuration. Call withQuorate there instead.`);
  }
  if (config.projects) {
    return { ...config, projects: config.projects.map((project) => addSetup(project, port)) };
  }
  return {
    ...config,
    globals: { ...config.globals, quoratePool: port },
    setupFiles: [path.join(__dirname, "src", "jest-setup.cjs"), ...(config.setupFiles ?? [])],
    setupFilesAfterEnv: [path.join(__dirname, "src", "jest-hooks.cjs"), ...(config.setupFilesAfterEnv ?? [])],
    unmockedModulePathPatterns: ["/quorate-testing/", ...(config.unmockedModulePathPatterns ?? [])],
  };
}

/** Jest does not tell a configuration where it is, and may have been started in any folder. */
function folderOfCaller() {
  const { prepareStackTrace } = Error;
  const trace = { stack: /** @type {NodeJS.CallSite[]} */ ([]) };
  Error.prepareStackTrace = (_, sites) => sites;
  Error.captureStackTrace(trace, exports.withQuorate);
  const file = trace.stack[0]?.getFileName();
  Error.prepareStackTrace = prepareStackTrace;
  return file ? path.dirname(file.startsWith("file:") ? require("node:url").fileURLToPath(file) : file) : ".";
}
