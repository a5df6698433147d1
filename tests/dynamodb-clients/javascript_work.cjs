// The work of the JavaScript SDK in DynamoDbClientTests.
const assert = require('node:assert/strict');
const { DynamoDB, paginateScan, waitUntilTableExists } = require('@aws-sdk/client-dynamodb');

async function work() {
  const client = new DynamoDB({ endpoint: new URL(process.env.AWS_ENDPOINT_URL).href });
  const TableName = 'javascript';
  await client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
  });
  await waitUntilTableExists({ client, maxWaitTime: 120 }, { TableName });
  const insert = id => ({
    Put: { TableName, Item: { id: { N: `${id}` } }, ConditionExpression: 'attribute_not_exists(id)' },
  });

  // Each transaction counts, and inserts an item. If a retry ran again, its condition would fail.
  const counter = { TableName: 'counters', Key: { id: { S: 'javascript' } } };
  const Update = { ...counter, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': { N: '1' } } };
  let calls = 0;
  for (let item; !item?.done;) {
    await client.transactWriteItems({ TransactItems: [{ Update }, insert(++calls)] });
    item = (await client.getItem({ ...counter, ConsistentRead: true })).Item;
    assert.equal(item.n.N, `${calls}`);
  }

  const refusal = await client.transactWriteItems({ TransactItems: [insert(0), insert(1)] }).catch(error => error);
  assert.deepEqual(refusal.CancellationReasons.map(reason => reason.Code), ['None', 'ConditionalCheckFailed']);
  let found = 0;
  for await (const page of paginateScan({ client, pageSize: 3 }, { TableName })) found += page.Count;
  assert.equal(found, calls);
}

work();
