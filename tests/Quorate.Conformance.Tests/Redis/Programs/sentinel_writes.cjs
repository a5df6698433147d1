// Adds numbers to a set through Sentinel, and prints the acknowledged ones. The argument is ioredis or node-redis.
const { setTimeout: pause } = require('node:timers/promises');

const library = process.argv[2];
const sentinels = process.env.SENTINELS.split(',').map(port => ({ host: '127.0.0.1', port: Number(port) }));
const report = error => console.error(error.message);

async function connect() {
  if (library === 'ioredis') {
    const Redis = require('ioredis');
    const client = new Redis({ name: 'mymaster', sentinels }).on('error', report);
    return number => client.sadd(library, number);
  }

  const client = require('redis').createSentinel({ name: 'redis', sentinelRootNodes: sentinels }).on('error', report);
  await client.connect();
  return number => client.sAdd(library, number);
}

connect().then(async add => {
  for (let number = 0; ; number++) {
    await add(`${number}`).then(() => console.log(`${number}`), report);
    await pause(50);
  }
});
