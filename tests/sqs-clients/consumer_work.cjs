// The work of sqs-consumer in SqsClientTests. The SDK verifies the checksum of each message.
const { SQS } = require('@aws-sdk/client-sqs');
const { Consumer } = require('sqs-consumer');

async function work() {
  const sqs = new SQS({ endpoint: new URL(process.env.AWS_ENDPOINT_URL).href });
  const progress = await sqs.getQueueUrl({ QueueName: `${process.argv[2]}.fifo` });
  const { QueueUrl } = await sqs.createQueue({ QueueName: 'jobs', Attributes: { VisibilityTimeout: '3' } });
  const waiting = new Map();
  const consumer = Consumer.create({
    sqs,
    queueUrl: QueueUrl,
    batchSize: 10,
    handleMessageBatch: async messages => {
      for (const message of messages) waiting.get(message.Body)();
      return messages;
    },
  });
  consumer.on('error', error => console.error(error.message));
  consumer.start();

  // A round ends when all its messages have arrived, so a lost message stops the work.
  for (let rounds = 1, tags; tags?.done === undefined; rounds++) {
    const Entries = ['a', 'b', 'c'].map(Id => ({ Id, MessageBody: `${rounds} ${Id} ü😀` }));
    const arrivals = Entries.map(entry => new Promise(arrive => waiting.set(entry.MessageBody, arrive)));
    await sqs.sendMessageBatch({ QueueUrl, Entries });
    await Promise.all(arrivals);
    await sqs.tagQueue({ QueueUrl: progress.QueueUrl, Tags: { rounds: `${rounds}` } });
    tags = (await sqs.listQueueTags({ QueueUrl: progress.QueueUrl })).Tags;
  }

  // The consumer deletes every message, also one that a retry has sent twice.
  const AttributeNames = ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'];
  const isEmpty = ({ Attributes }) => AttributeNames.every(name => Attributes[name] === '0');
  while (!isEmpty(await sqs.getQueueAttributes({ QueueUrl, AttributeNames }))) {
    await new Promise(resume => setTimeout(resume, 100));
  }

  consumer.stop({ abort: true });
}

work();
