// Usage: rounds.cjs REGISTRY. Each round registers a new version in each format, and decodes with a new client.
const assert = require("node:assert");
const { SchemaRegistry } = require("@kafkajs/confluent-schema-registry");

const host = process.argv[2];
const schemas = (round) => ({
  AVRO: JSON.stringify({
    type: "record", name: "Order", namespace: "shop",
    fields: [{ name: "item", type: "string" }, { name: `extra${round}`, type: "int", default: 0 }],
  }),
  JSON: JSON.stringify({ type: "object", properties: { item: { type: "string", maxLength: 100 + round } } }),
  PROTOBUF: `syntax = "proto3"; package shop; message Order { string item = 1; int32 f${round} = ${round + 1}; }`,
});

(async () => {
  for (let round = 1; round <= 1000; round++) {
    for (const [type, schema] of Object.entries(schemas(round))) {
      const [writer, reader] = [new SchemaRegistry({ host }), new SchemaRegistry({ host })];
      const subject = `js-${type}-value`;
      const { id } = await writer.register({ type, schema }, { subject });
      const bytes = await writer.encode(id, { item: `book ${round}` });
      assert.equal((await reader.decode(bytes)).item, `book ${round}`);
      assert.equal(await reader.getLatestSchemaId(subject), id);
      assert.equal(await reader.getRegistryIdBySchema(subject, { type, schema }), id);
    }
    console.log(round);
  }
})();
