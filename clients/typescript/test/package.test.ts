// The package as a user meets it.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { test } from "node:test";
import * as quorate from "quorate";
import { setting } from "./support.js";

const run = (program: string, args: string[]) => execFileSync(program, args, { encoding: "utf8", timeout: 120_000 });

test("require and import load the same CommonJS module", () => {
  const require = createRequire(import.meta.url);
  const required = require("quorate") as typeof quorate;
  assert.notEqual(Reflect.get(required, Symbol.toStringTag), "Module");
  for (const [name, value] of Object.entries(required)) {
    assert.equal(Reflect.get(quorate, name), value, name);
  }
});

test("the examples of the README run as printed on a fresh cluster", async (t) => {
  const dev = spawn(setting("BINARY"), ["dev", "--print", "json", "--exit-with-parent"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(dev, "exit");
  t.after(() => dev.kill() && exited);
  const { value: line } = await createInterface(dev.stdout)[Symbol.asyncIterator]().next();
  const { QUORATE_ENDPOINTS: endpoint, KAFKA_BOOTSTRAP_SERVERS: kafka } = JSON.parse(line!) as Record<string, string>;

  const readme = readFileSync(`${setting("CLIENTS")}/typescript/README.md`, "utf8")
    .replaceAll("http://127.0.0.1:2379", endpoint!)
    .replaceAll("127.0.0.1:9092", kafka!);
  const outputs: string[] = [];
  const expected: string[] = [];
  for (const [, language, code = ""] of readme.matchAll(/^```(\w+)\n(.*?)^```/gms)) {
    if (language === "sh") {
      for (const command of code.match(/(?<=^quorate ).*/gm) ?? []) {
        const address = command.includes(" -e ") ? [] : ["-e", endpoint!];
        run(setting("BINARY"), [...command.split(" "), ...address, "--timeout", "120"]);
      }
    } else if (language === "text") {
      expected.push(code);
    } else {
      outputs.push(run(process.execPath, ["--input-type=module", "--eval", code]));
    }
  }
  assert.deepEqual(outputs, expected);
  assert.ok(outputs.length > 0);
});
