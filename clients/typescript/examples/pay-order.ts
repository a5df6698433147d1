// Marks an order as paid in Redis and publishes the event to Kafka, in one transaction.
//
// Create the topic first: quorate stream create orders -e 127.0.0.1:9092
// Then run: node pay-order.ts http://127.0.0.1:2379
import { Client } from "quorate";

const client = new Client(process.argv.slice(2));
await client.transaction((tx) => {
  tx.redis().set("order:17", "paid");
  tx.kafka().produce("orders", { key: "17", value: "order 17 is paid" });
});
console.log("order 17 is", await client.transaction((tx) => tx.redis().get("order:17")));
