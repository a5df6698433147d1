"""The work of boto3 in StandInTests. Each round passes a number through all four services."""
import os
from itertools import count
from pathlib import Path

import boto3
import urllib3
from botocore.config import Config
from botocore.exceptions import ClientError

s3, sqs, sns, dynamodb, streams = map(boto3.client, ["s3", "sqs", "sns", "dynamodb", "dynamodbstreams"])
assert boto3.client("sts").get_caller_identity()["Arn"] == "arn:aws:iam::000000000000:user/root"

# These cover all protocols of AWS.
for service, call in [("iam", "list_users"), ("ec2", "describe_vpcs"), ("lambda", "list_functions"),
                      ("kms", "list_keys"), ("route53", "list_hosted_zones"), ("arc-region-switch", "list_plans")]:
    try:
        getattr(boto3.client(service), call)()
        raise AssertionError(f"{service} has answered")
    except ClientError as error:
        assert error.response["Error"]["Code"] == "UnsupportedService" and f"service {service}" in str(error), error

s3.create_bucket(Bucket="boto3", CreateBucketConfiguration={"LocationConstraint": s3.meta.region_name})
for version, style in [("s3", "path"), ("s3v4", "virtual")]:
    signer = boto3.client("s3", config=Config(signature_version=version, s3={"addressing_style": style}))
    form = signer.generate_presigned_post("boto3", style)
    assert urllib3.request("POST", form["url"], fields={**form["fields"], "file": ("f", b"posted")}).status == 204
    link = signer.generate_presigned_url("get_object", {"Bucket": "boto3", "Key": style})
    assert urllib3.request("GET", link).data == b"posted"

stream = dynamodb.create_table(
    TableName="boto3", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "n", "KeyType": "HASH"}],
    AttributeDefinitions=[{"AttributeName": "n", "AttributeType": "N"}],
    StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})["TableDescription"]["LatestStreamArn"]
dynamodb.get_waiter("table_exists").wait(TableName="boto3")
queue = sqs.create_queue(QueueName="boto3.fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]
assert queue.startswith(os.environ["AWS_ENDPOINT_URL"])
topic = sns.create_topic(Name="boto3.fifo", Attributes={"FifoTopic": "true"})["TopicArn"]
sns.subscribe(
    TopicArn=topic, Protocol="sqs", Attributes={"RawMessageDelivery": "true"},
    Endpoint=sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"])

rounds = []
for n in map(str, count(1)):
    s3.put_object(Bucket="boto3", Key=n, Body=n)
    sns.publish(TopicArn=topic, Message=n, MessageGroupId="all", MessageDeduplicationId=n)
    [message] = sqs.receive_message(
        QueueUrl=queue, WaitTimeSeconds=20, MaxNumberOfMessages=10, ReceiveRequestAttemptId=n)["Messages"]
    assert s3.get_object(Bucket="boto3", Key=message["Body"])["Body"].read().decode() == n
    dynamodb.put_item(TableName="boto3", Item={"n": {"N": n}})
    sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
    rounds.append(n)
    with open("progress", "a") as progress:
        print(n, file=progress)
    if Path("done").exists():
        break

[shard] = streams.describe_stream(StreamArn=stream)["StreamDescription"]["Shards"]
position = streams.get_shard_iterator(
    StreamArn=stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
changes = []
while (page := streams.get_records(ShardIterator=position))["Records"]:
    changes += [record["dynamodb"]["Keys"]["n"]["N"] for record in page["Records"]]
    position = page["NextShardIterator"]
assert changes == rounds, changes
stored = s3.get_paginator("list_objects_v2").paginate(Bucket="boto3").search("Contents[].Key")
assert set(stored) == {*rounds, "path", "virtual"}
