// Jest runs this before each test file, once its hooks exist. It provides @jest/globals itself.
const { beforeAll, beforeEach, test } = require("@jest/globals");
const { resetTimeout, stateOfFile } = require("./file.cjs");

const file = stateOfFile();

beforeAll(() => file.checkVariables());
beforeEach(() => file.beforeTest(), resetTimeout);
test.concurrent = guarded(test.concurrent);

/**
 * Jest starts concurrent tests without their hooks, so they are refused where they are declared.
 * @template {Function} T
 * @param {T} declare
 * @returns {T}
 */
function guarded(declare) {
  return new Proxy(declare, {
    get(target, name) {
      /** @type {Function} */
      const member = Reflect.get(/** @type {object} */ (target), name);
      return name === "each" || name === "only" || name === "failing" ? guarded(member) : member;
    },
    apply(target, self, values) {
      file.refuseConcurrentTest();
      return Reflect.apply(target, self, values);
    },
  });
}
