// The cluster of the test file that a worker is running.
const net = require("node:net");
const { createInterface } = require("node:readline");
const { threadId } = require("node:worker_threads");
const { apply, complete, diverted, restore } = require("./variables.cjs");

// The state is global, because a runner can load this module again for a test.
const key = Symbol.for("quorate-testing");
const scope = /** @type {{ [key]?: TestFile }} */ (globalThis);

class TestFile {
  sharesData = false;
  /** @type {import("./variables.cjs").Variables} */
  variables = { values: {}, removed: [] };
  /** @type {string[]} Clients may have read these already, so they also fail later files that keep the modules. */
  diverted = scope[key]?.diverted ?? [];
  #isFirstTest = true;
  #socket;
  #replies;

  /** @param {number} port */
  constructor(port) {
    this.#socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
    const lines = createInterface(this.#socket).on("error", () => lines.close());
    this.#replies = lines[Symbol.asyncIterator]();
  }

  async reset() {
    this.#socket.ref().write(`${process.pid}.${threadId}\n`);
    const { value, done } = await this.#replies.next();
    this.#socket.unref();
    const reply = done ? { error: "Quorate has stopped, because the test runner has ended." } : JSON.parse(value);
    if (reply.error) {
      throw new Error(reply.error);
    }
    this.variables = reply;
  }

  checkVariables() {
    this.diverted = this.diverted.length > 0 ? this.diverted : diverted(this.variables);
    if (this.diverted.length > 0) {
      throw new Error(
        `The project has changed ${this.diverted.join(", ")}, so its clients would not reach Quorate. ` +
          "Remove that setting from the set-up file, the .env file or the module that makes it.",
      );
    }
    complete(this.variables);
  }

  refuseConcurrentTest() {
    if (!this.sharesData) {
      throw new Error(
        "Concurrent tests share one cluster, so a reset of Quorate would delete the data of another test. " +
          'Remove "concurrent", or call shareData() from "quorate-testing" at the top of this file.',
      );
    }
  }

  async beforeTest() {
    if (!this.#isFirstTest) {
      restore(this.variables); // The previous test may have left them changed.
    }
    this.#isFirstTest = false;
    this.checkVariables();
    if (!this.sharesData) {
      await this.reset();
    }
  }
}

/** The time limit of a reset, in milliseconds. */
exports.resetTimeout = 120_000;

/**
 * Borrows a clean cluster, and sets its variables.
 * @param {number} port
 */
exports.beginFile = async (port) => {
  const file = (scope[key] = new TestFile(port));
  await file.reset();
  apply(file.variables, process.env);
  return file;
};

exports.stateOfFile = () => {
  const file = scope[key];
  if (!file) {
    throw new Error("Quorate is not set up. Add quorate() to the plugins of Vitest, or withQuorate() to Jest.");
  }
  return file;
};
