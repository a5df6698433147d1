// The work of the JavaScript SDK in StandInTests. Each round passes a number through all four services.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { DynamoDB, waitUntilTableExists } = require("@aws-sdk/client-dynamodb");
const { S3 } = require("@aws-sdk/client-s3");
const { SNS } = require("@aws-sdk/client-sns");
const { SQS } = require("@aws-sdk/client-sqs");
const { STS } = require("@aws-sdk/client-sts");

async function main() {
  const [s3, sqs, sns, dynamodb] = [new S3(), new SQS(), new SNS(), new DynamoDB()];
  const [Bucket, TableName, Name] = ["javascript", "javascript", "javascript.fifo"];
  assert.equal((await new STS().getCallerIdentity()).Account, "000000000000");
  await s3.createBucket({ Bucket });
  await dynamodb.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName: "n", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "n", AttributeType: "N" }],
  });
  await waitUntilTableExists({ client: dynamodb, maxWaitTime: 60 }, { TableName });
  const { QueueUrl } = await sqs.createQueue({ QueueName: Name, Attributes: { FifoQueue: "true" } });
  const { TopicArn } = await sns.createTopic({ Name, Attributes: { FifoTopic: "true" } });
  const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ["QueueArn"] });
  await sns.subscribe({ TopicArn, Protocol: "sqs", Endpoint: Attributes.QueueArn });

  let rounds = 0;
  while (!fs.existsSync("done")) {
    const n = `${++rounds}`;
    await s3.putObject({ Bucket, Key: n, Body: n });
    await sns.publish({ TopicArn, Message: n, MessageGroupId: "all", MessageDeduplicationId: n });
    const { Messages } = await sqs.receiveMessage(
      { QueueUrl, WaitTimeSeconds: 20, MaxNumberOfMessages: 10, ReceiveRequestAttemptId: n });
    assert.deepEqual(Messages.map((message) => JSON.parse(message.Body).Message), [n]);
    assert.equal(await (await s3.getObject({ Bucket, Key: n })).Body.transformToString(), n);
    await dynamodb.putItem({ TableName, Item: { n: { N: n } } });
    await sqs.deleteMessage({ QueueUrl, ReceiptHandle: Messages[0].ReceiptHandle });
    fs.appendFileSync("progress", `${n}\n`);
  }

  assert.equal((await dynamodb.scan({ TableName, ConsistentRead: true, Select: "COUNT" })).Count, rounds);
}

main();
