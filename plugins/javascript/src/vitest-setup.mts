// Vitest runs this before each test file, and before the project's own set-up files. It is TypeScript, because
// Vitest would let Node.js load JavaScript from a package, and so only once in each worker.
import { beforeAll, beforeEach, inject } from "vitest";
import files from "./file.cjs";

declare module "vitest" {
  interface ProvidedContext {
    quoratePool: number;
  }
}

const file = await files.beginFile(inject("quoratePool"));

beforeAll(() => file.checkVariables());

beforeEach(async ({ task }) => {
  if (task.concurrent) {
    file.refuseConcurrentTest();
  }
  await file.beforeTest();
}, files.resetTimeout);
