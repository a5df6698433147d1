// Like numbers.py, with @platformatic/kafka. A consumer in a group must also receive every acknowledged record.
// Arguments: brokers, topic, group protocol.
const { setTimeout: sleep } = require('node:timers/promises')
const { Admin, Consumer, Producer, stringDeserializers, stringSerializers } = require('@platformatic/kafka')

const [brokers, topic, groupProtocol] = process.argv.slice(2)
const options = { clientId: 'test', bootstrapBrokers: brokers.split(','), retries: 300, retryDelay: 200 }
const partitions = [0, 1, 2, 3]
const acknowledged = []
const received = new Set()
let isStopping = false
process.on('SIGINT', () => (isStopping = true))

function fail(error) {
  console.error(require('node:util').inspect(error, { depth: 4, maxArrayLength: 2 }))
  process.exit(1)
}

async function write(partition) {
  const producer = new Producer({ ...options, idempotent: true, serializers: stringSerializers })
  for (let number = 0; !isStopping; number++) {
    const value = `p${partition} ${number}`
    await producer.send({ messages: [{ topic, partition, value }] })
    acknowledged.push(value)
    console.log(value)
    await sleep(10)
  }
}

async function read() {
  const consumer = new Consumer({ ...options, groupId: 'g', groupProtocol, deserializers: stringDeserializers })
  const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
  for await (const message of stream) received.add(message.value)
}

async function main() {
  await new Admin(options).createTopics({ topics: [topic], partitions: partitions.length, replicas: 3 })
  read().catch(fail)
  await Promise.all(partitions.map(write))
  while (!acknowledged.every((value) => received.has(value))) await sleep(100)
  process.stdout.write('', () => process.exit(0))
}

main().catch(fail)
