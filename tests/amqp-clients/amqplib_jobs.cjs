// A publisher and a consumer on amqplib. AmqpProgram.cs describes the variables and the output.
const assert = require("node:assert");
const { once } = require("node:events");
const { existsSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const amqp = require("amqplib");

const { URL, NAME, RESUME, STOP } = process.env;

// Calls work with a new channel until it returns.
async function reconnecting(work) {
  for (;; await sleep(100)) {
    try {
      const connection = await amqp.connect(URL);
      connection.on("error", (error) => console.error(error.message));
      const channel = await connection.createConfirmChannel();
      await channel.assertQueue(NAME);
      return await work(channel);
    } catch (error) {
      console.error(error.message);
    }
  }
}

// Priorities, a length limit that refuses a message, and a body of several frames.
async function check() {
  const connection = await amqp.connect(URL);
  const channel = await connection.createConfirmChannel();
  const options = { exclusive: true, maxPriority: 5, maxLength: 2, arguments: { "x-overflow": "reject-publish" } };
  const { queue } = await channel.assertQueue("", options);
  const large = Buffer.alloc(300_000, "large");
  channel.sendToQueue(queue, Buffer.from("low"), { priority: 1 });
  channel.sendToQueue(queue, large, { priority: 4 });
  await channel.waitForConfirms();
  channel.sendToQueue(queue, Buffer.from("one too many"));
  await assert.rejects(channel.waitForConfirms(), /nacked/);
  assert.ok(large.equals((await channel.get(queue)).content));
  assert.equal((await channel.get(queue)).content.toString(), "low");
  await connection.close();
  console.log("checked");
}

async function consume(channel) {
  let isOpen = true;
  const closed = once(channel, "close").then(() => { isOpen = false; });
  await channel.prefetch(3);
  await channel.consume(NAME, async (message) => {
    while (!existsSync(RESUME)) await sleep(50);
    console.log(`handled ${message.content}`);
    if (isOpen) channel.ack(message);
  });
  await closed;
  throw new Error("the consumer's channel closed");
}

let next = 0;

async function publish(channel) {
  while (next < 10_000 && !existsSync(STOP)) {
    const job = next++;
    channel.sendToQueue(NAME, Buffer.from(`${job}`));
    await channel.waitForConfirms();
    console.log(`confirmed ${job}`);
    await sleep(50);
  }
}

(async () => {
  await check();
  reconnecting(consume);
  await reconnecting(publish);
  await check();
})();
