// Jest runs this before each test file, and before the project's own set-up files.
const { runInThisContext } = require("node:vm");
const { beginFile } = require("./file.cjs");
const { apply } = require("./variables.cjs");

module.exports = async () => {
  const file = await beginFile(Reflect.get(globalThis, "quoratePool"));
  // A test has a copy of the environment, but the processes that it starts inherit the real one.
  apply(file.variables, runInThisContext("process").env);
};
