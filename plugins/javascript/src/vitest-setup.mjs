// Vitest runs this before each test file, and before the project's own set-up files.
import { beforeAll, beforeEach, inject } from "vitest";
import files from "./file.cjs";

const file = await files.beginFile(inject("quoratePool"));

beforeAll(() => file.checkVariables());

beforeEach(async ({ task }) => {
  if (task.concurrent) {
    file.refuseConcurrentTest();
  }
  await file.beforeTest();
}, files.resetTimeout);
