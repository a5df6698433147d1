const { shareData } = require("quorate-testing");
const { sell } = require("./shop.cjs");

shareData();
beforeAll(async () => expect(await sell()).toBe(6));

test.concurrent.each([1, 2])("keeps the data of beforeAll %i", async () => expect(await sell()).toBeLessThan(6));
