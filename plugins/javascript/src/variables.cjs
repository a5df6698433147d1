// The environment that leads clients to a cluster.

/** @typedef {{ values: Record<string, string>, removed: string[] }} Variables What quorate dev has reported. */

/**
 * @param {string} line Has the form: unset NAME; unset NAME; export NAME='VALUE' NAME='VALUE'
 * @returns {Variables}
 */
exports.parse = (line) => {
  const exported = line.indexOf("export ");
  const values = [...line.slice(exported).matchAll(/ (\w+)='((?:'\\''|[^'])*)'/g)];
  return {
    values: Object.fromEntries(values.map(([, name, value]) => [name, value.replaceAll("'\\''", "'")])),
    removed: [...line.slice(0, exported).matchAll(/unset (\w+);/g)].map(([, name]) => name),
  };
};

/**
 * @param {Variables} variables
 * @param {NodeJS.ProcessEnv} env
 */
exports.apply = ({ values, removed }, env) => {
  for (const name of [...removed, ...overrides(env)]) {
    delete env[name];
  }
  Object.assign(env, values);
};

/**
 * Returns the variables that now lead somewhere else. A project may add to a URL, such as a database.
 * @param {Variables} variables
 */
exports.diverted = ({ values }) => {
  const wanted = Object.fromEntries(overrides(process.env).map((name) => [name, values.AWS_ENDPOINT_URL]));
  return Object.entries({ ...wanted, ...values })
    .filter(([name, value]) => !(process.env[name] ?? "").includes(/[\w.-]+:\d+/.exec(value)?.[0] ?? ""))
    .map(([name]) => name);
};

/**
 * Makes the diverted variables lead to the cluster again.
 * @param {Variables} variables
 */
exports.restore = (variables) => {
  for (const name of exports.diverted(variables)) {
    if (name in variables.values) {
      process.env[name] = variables.values[name];
    } else {
      delete process.env[name];
    }
  }
};

/**
 * Sets the missing variables again, and removes a profile that no file defines. SDKs would fail on it.
 * @param {Variables} variables
 */
exports.complete = ({ values }) => {
  for (const [name, value] of Object.entries(values)) {
    process.env[name] ??= value;
  }
  if (["AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"].every((name) => process.env[name] === values[name])) {
    delete process.env.AWS_PROFILE;
    delete process.env.AWS_DEFAULT_PROFILE;
  }
};

/** @param {NodeJS.ProcessEnv} env */
function overrides(env) {
  return Object.keys(env).filter((name) => /^AWS_ENDPOINT_URL_|^AWS_IGNORE_CONFIGURED_ENDPOINT_URLS$/.test(name));
}
