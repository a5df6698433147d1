// Runs a program against a Redis port, for eng/bench-redis.sh. NODE_PATH must lead to the packages of
// tests/redis-programs. Prints the operations a second, and p50 and p99 of an operation in milliseconds.
//   node redis_programs.cjs bullmq|sessions|limiter PORT OPERATIONS
"use strict";
const { Queue, Worker } = require("bullmq");
const { RedisStore } = require("connect-redis");
const Redis = require("ioredis");
const { createClient } = require("redis");

const CALLERS = 50;
const USERS = 10_000;
const WINDOW = `
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return {count, redis.call('PTTL', KEYS[1])}`;

const programs = {
  // An operation adds a job, and waits until a worker has completed it.
  async bullmq(connection) {
    const queue = new Queue("mail", { connection });
    const worker = new Worker("mail", async () => "sent", { connection, concurrency: CALLERS });
    const waiting = new Map();
    worker.on("completed", (job) => waiting.get(job.data.number)());
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    return {
      async operate(number) {
        const completed = new Promise((resolve) => waiting.set(number, resolve));
        await queue.add("welcome", { number, to: `user${number}@example.com` }, { removeOnComplete: 1000 });
        await completed;
        waiting.delete(number);
      },
      close: () => Promise.all([worker.close(), queue.close()]),
    };
  },

  // An operation reads a session of 1 kB. It then saves the session one time in five, and otherwise renews it.
  async sessions(socket) {
    const client = await createClient({ socket }).connect();
    const store = new RedisStore({ client });
    return {
      async operate(number) {
        const id = `user${Math.floor(Math.random() * USERS)}`;
        const session = await store.get(id);
        if (session && number % 5 !== 0) await store.touch(id, session);
        else await store.set(id, { cookie: { path: "/" }, visit: number, cart: "x".repeat(1000) });
      },
      close: () => client.close(),
    };
  },

  // An operation counts a request in its user's window of a minute.
  async limiter(connection) {
    const client = new Redis(connection);
    client.defineCommand("limit", { numberOfKeys: 1, lua: WINDOW });
    return {
      operate: () => client.limit(`limit:${Math.floor(Math.random() * USERS)}`, 60_000),
      close: () => client.quit(),
    };
  },
};

async function measure(program, operations) {
  const times = [];
  const begun = performance.now();
  let next = 0;
  const call = async () => {
    while (next < operations) {
      const started = performance.now();
      await program.operate(next++);
      times.push(performance.now() - started);
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  const rate = (operations * 1000) / (performance.now() - begun);
  times.sort((a, b) => a - b);
  return [rate, ...[0.5, 0.99].map((part) => times[Math.floor(times.length * part)])];
}

async function main(name, port, operations) {
  const program = await programs[name]({ host: "127.0.0.1", port: Number(port) });
  const warmUp = Math.floor(operations / 4);
  await measure(program, warmUp);
  console.log((await measure(program, operations - warmUp)).join(","));
  await program.close();
}

main(...process.argv.slice(2));
