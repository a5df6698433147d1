"""Fills a keyspace through the S3, DynamoDB or SNS API for eng/stored-data.sh, or prints what it holds.

usage: stored-aws.py fill|read s3|dynamodb|sns PORT
"""
import hashlib
import json
import os
import sys

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
import boto3
from botocore.config import Config

mode, service, port = sys.argv[1:]


def connect(name):
    return boto3.client(
        name, endpoint_url=f"http://127.0.0.1:{port}", aws_access_key_id="any", aws_secret_access_key="any",
        region_name="us-east-1", config=Config(retries={"mode": "standard", "max_attempts": 10}, proxies={}))


client = connect(service)


def body(size):
    """The bytes repeat, so that the archive stays small."""
    text = b"".join(hashlib.sha256(b"%d %d" % (size, i)).digest() for i in range(9))[:283]
    return (text * (size // len(text) + 1))[:size]


def fill_s3():
    client.create_bucket(Bucket="files")
    client.put_bucket_tagging(Bucket="files", Tagging={"TagSet": [{"Key": "team", "Value": "billing"}]})
    for i in range(20):
        client.put_object(Bucket="files", Key=f"small/{i}", Body=body(i * 150))
    client.put_object(Bucket="files", Key="größe +%", Body=body(70_000), Metadata={"by": "me"}, Tagging="a=b")
    client.copy_object(Bucket="files", Key="copy", CopySource={"Bucket": "files", "Key": "größe +%"})
    client.delete_object(Bucket="files", Key="small/3")
    for key in "complete", "pending":
        upload = {"Bucket": "files", "Key": key}
        upload["UploadId"] = client.create_multipart_upload(**upload)["UploadId"]
        sizes = [5 << 20, 9] if key == "complete" else [40_000]
        parts = [{"PartNumber": n, "ETag": client.upload_part(**upload, PartNumber=n, Body=body(size))["ETag"]}
                 for n, size in enumerate(sizes, 1)]
        if key == "complete":
            client.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    client.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    client.put_object(Bucket="locked", Key="deed", Body=body(50_000), ObjectLockLegalHoldStatus="ON")
    client.put_object(Bucket="locked", Key="deed", Body=body(8), ObjectLockMode="COMPLIANCE",
                      ObjectLockRetainUntilDate="2099-01-01T00:00:00Z")
    client.delete_object(Bucket="locked", Key="deed")


def read_s3():
    fields = ("ETag", "LastModified", "Metadata", "TagCount", "ObjectLockLegalHoldStatus", "ObjectLockRetainUntilDate")
    yield client.get_bucket_tagging(Bucket="files")["TagSet"]
    for bucket in "files", "locked":
        listing = client.list_object_versions(Bucket=bucket)
        yield [marker["VersionId"] for marker in listing.get("DeleteMarkers", [])]
        for version in listing["Versions"]:
            name = {"Bucket": bucket, "Key": version["Key"], "VersionId": version["VersionId"]}
            found = client.get_object(**name)
            yield [name, hashlib.sha256(found["Body"].read()).hexdigest(), [found.get(field) for field in fields]]
    for upload in client.list_multipart_uploads(Bucket="files")["Uploads"]:
        parts = client.list_parts(Bucket="files", Key=upload["Key"], UploadId=upload["UploadId"])["Parts"]
        yield [upload["UploadId"], [part["ETag"] for part in parts]]


def fill_dynamodb():
    def schema(first):
        return [{"AttributeName": first, "KeyType": "HASH"}, {"AttributeName": "line", "KeyType": "RANGE"}]

    def key(i):
        return {"order": {"S": f"order-{i % 12}"}, "line": {"N": str(i - 9.5)}}

    types = {"order": "S", "line": "N", "state": "S"}
    client.create_table(
        TableName="lines", BillingMode="PAY_PER_REQUEST", KeySchema=schema("order"),
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": kind} for name, kind in types.items()],
        GlobalSecondaryIndexes=[
            {"IndexName": "states", "KeySchema": schema("state"), "Projection": {"ProjectionType": "KEYS_ONLY"}}],
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
    client.get_waiter("table_exists").wait(TableName="lines", WaiterConfig={"Delay": 1})
    client.update_time_to_live(TableName="lines", TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
    for i in range(60):
        client.put_item(TableName="lines", Item={
            **key(i), "state": {"S": "open" if i % 3 else "paid"}, "until": {"N": "4000000000"},
            "note": {"M": {"bytes": {"B": body(i * 40)}, "list": {"L": [{"BOOL": True}, {"SS": ["é"]}]}}}})
    client.delete_item(TableName="lines", Key=key(7))
    client.transact_write_items(TransactItems=[
        {"Update": {"TableName": "lines", "Key": key(i), "UpdateExpression": "ADD units :n",
                    "ExpressionAttributeValues": {":n": {"N": "2"}}}} for i in range(4)])


def read_dynamodb():
    yield client.describe_time_to_live(TableName="lines")["TimeToLiveDescription"]
    for source in {}, {"IndexName": "states"}:
        pages = client.get_paginator("scan").paginate(TableName="lines", **source)
        items = sorted(json.dumps(item, sort_keys=True, default=bytes.hex) for page in pages for item in page["Items"])
        yield [len(items), hashlib.sha256("".join(items).encode()).hexdigest()]


def fill_sns():
    sqs = connect("sqs")
    topic = client.create_topic(Name="orders", Tags=[{"Key": "team", "Value": "billing"}])["TopicArn"]
    only_large = {"FilterPolicy": json.dumps({"sum": [{"numeric": [">", 100]}]})}
    for name, settings in ("all", {}), ("large", only_large):
        url = sqs.create_queue(QueueName=name)["QueueUrl"]
        queue = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
        client.subscribe(
            TopicArn=topic, Protocol="sqs", Endpoint=queue, Attributes={"RawMessageDelivery": "true", **settings})


def read_sns():
    """SQS messages expire within two weeks, so new ones show that the stored subscriptions still select."""
    sqs = connect("sqs")
    topic = client.list_topics()["Topics"][0]["TopicArn"]
    yield [topic, client.list_tags_for_resource(ResourceArn=topic)["Tags"]]
    yield sorted([one["SubscriptionArn"], one["Endpoint"]] for one in client.list_subscriptions()["Subscriptions"])
    for amount in "7", "700":
        attributes = {"sum": {"DataType": "Number", "StringValue": amount}}
        client.publish(TopicArn=topic, Message=amount, MessageAttributes=attributes)
    for name in "all", "large":
        url = sqs.get_queue_url(QueueName=name)["QueueUrl"]
        messages = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10)["Messages"]
        for message in messages:
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        yield sorted({message["Body"] for message in messages})


for answer in globals()[f"{mode}_{service}"]() or []:
    print(json.dumps(answer, sort_keys=True, default=str))
