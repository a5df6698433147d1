const { execSync } = require("node:child_process");
const { sell } = require("./shop.cjs");

test.each([1, 2, 3])("starts from the seed %i", async () => expect(await sell()).toBe(6));

test("passes its cluster on to other programs", () => {
  expect(execSync("echo $REDIS_URL", { encoding: "utf8" }).trim()).toBe(process.env.REDIS_URL);
});
