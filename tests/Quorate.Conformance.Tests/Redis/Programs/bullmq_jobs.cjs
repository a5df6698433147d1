// BullMQ on ioredis: with `work` it works, else it asks for jobs without end and prints those that were taken.
const fs = require("fs");
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");

const connection = new Redis(process.env.NODES, { maxRetriesPerRequest: null });
connection.on("error", () => {}); // The node is down; ioredis connects again.

if (process.argv[2] === "work") {
  // A job whose worker was cut off runs again when its lock has expired, after half a minute.
  const settings = { connection, concurrency: 4 };
  new Worker("jobs", async (job) => fs.appendFileSync(process.env.DONE, `${job.data}\n`), settings).on("error", console.error);
} else {
  (async () => {
    const queue = new Queue("jobs", { connection });
    for (let job = 0; ; job++) {
      await queue.add("job", job);
      console.log(job);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  })();
}
