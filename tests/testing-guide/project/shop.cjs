// Reads the variables when it is loaded, as an application does that creates its clients in a module.
const assert = require("node:assert");
const { once } = require("node:events");
const { appendFileSync } = require("node:fs");
const { connect } = require("node:net");

const { hostname, port } = new URL(process.env.REDIS_URL);
assert.equal(process.env.AWS_ACCESS_KEY_ID, "test");
assert.equal(process.env.AWS_PROFILE, undefined);
assert.equal(process.env.AWS_ENDPOINT_URL_S3, undefined);

exports.sell = async () => {
  appendFileSync("used", `${process.pid} ${port}\n`);
  const socket = connect(port, hostname);
  socket.write("DECR stock\r\n");
  const [reply] = await once(socket, "data");
  socket.destroy();
  return Number(String(reply).slice(1));
};
