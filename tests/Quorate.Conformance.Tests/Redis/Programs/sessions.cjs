// connect-redis: a web server that counts visits in sessions, and visitors who know how often they were there. Prints a line for each visit.
const http = require("http");
const session = require("express-session");
// The package exports only an ES module, and "import" does not search NODE_PATH.
const { RedisStore } = require(`${process.env.NODE_PATH}/connect-redis/dist/connect-redis.js`);
const { createClient } = require("redis");

const client = createClient({ url: process.env.NODES });
client.on("error", () => {}); // The node is down; the client connects again.
const sessions = session({ store: new RedisStore({ client }), secret: "secret", resave: false, saveUninitialized: false });

const server = http.createServer((request, response) => {
  const fail = () => response.headersSent || response.writeHead(500).end();
  request.originalUrl = request.url;
  sessions(request, response, (error) => {
    if (error) return fail();
    request.session.visits = (request.session.visits ?? 0) + 1;
    request.session.save((error) => (error ? fail() : response.end(`${request.session.visits}`)));
  });
});

async function visit(address) {
  let cookie = "";
  for (let known = 0, failed = 0; ; ) {
    const response = await fetch(address, { headers: { cookie } });
    const visits = Number(await response.text());
    if (response.ok) {
      // What failed may have been counted.
      console.log(visits > known && visits <= known + failed + 1 ? "ok" : `lost: ${visits} visits after ${known}`);
      cookie ||= response.headers.get("set-cookie").split(";")[0];
      [known, failed] = [visits, 0];
    } else {
      failed++;
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

client.connect().then(() =>
  server.listen(0, "127.0.0.1", () => {
    for (let visitor = 0; visitor < 4; visitor++) visit(`http://127.0.0.1:${server.address().port}/`);
  }),
);
