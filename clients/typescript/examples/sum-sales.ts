// Adds each record of the topic sales to its customer's total, exactly once. Ctrl+C stops it.
//
// Create the topic first: quorate stream create sales -e 127.0.0.1:9092
// Then run: node sum-sales.ts http://127.0.0.1:2379
import { Client } from "quorate";

const stop = new AbortController();
process.once("SIGINT", () => stop.abort()).once("SIGTERM", () => stop.abort());

const client = new Client(process.argv.slice(2));
await client.consumeTopic({ topic: "sales", group: "billing", signal: stop.signal }, async (record, tx) => {
  const customer = record.keyText() ?? "unknown";
  const total = BigInt((await tx.redis().hGet("totals", customer)) ?? 0);
  tx.redis().hSet("totals", { [customer]: total + BigInt(record.text()) });
});
