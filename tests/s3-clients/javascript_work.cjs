// Uploads, copies, lists and reads objects with the JavaScript SDK. work.sh runs it.
const assert = require('node:assert/strict');
const fs = require('node:fs');
const { S3 } = require('@aws-sdk/client-s3');

async function work(Bucket) {
  const s3 = new S3({ endpoint: new URL(process.env.AWS_ENDPOINT_URL).href, forcePathStyle: true });
  const Body = fs.readFileSync('files/large');
  await s3.putObject({ Bucket, Key: 'a b/ü', Body });
  await s3.copyObject({ Bucket, Key: 'copy', CopySource: encodeURI(`${Bucket}/a b/ü`) });
  await s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key: 'a b/ü' }] } });

  // The SDK cannot retry a stream, so this upload comes after the member was killed.
  await s3.putObject({ Bucket, Key: 'stream', Body: fs.createReadStream('files/large') });
  const keys = (await s3.listObjectsV2({ Bucket })).Contents.map(one => one.Key);
  assert.deepEqual(keys, ['copy', 'stream']);
  for (const Key of keys) {
    const read = await s3.getObject({ Bucket, Key });
    assert.ok(Body.equals(await read.Body.transformToByteArray()));
  }
}

work(process.argv[2]);
