"""The work of boto3 in DynamoDbClientTests, through its resource model."""
from decimal import Decimal
from itertools import count

import boto3
from boto3.dynamodb.conditions import Attr, Key

table = boto3.resource("dynamodb").create_table(
    TableName="boto3", BillingMode="PAY_PER_REQUEST",
    KeySchema=[{"AttributeName": "p", "KeyType": "HASH"}, {"AttributeName": "s", "KeyType": "RANGE"}],
    AttributeDefinitions=[{"AttributeName": "p", "AttributeType": "S"}, {"AttributeName": "s", "AttributeType": "N"}])
table.wait_until_exists()
items = [{"p": "ü😀", "s": s, "exact": Decimal("9" * 38), "nested": [{"b": b"\0\xff"}, None, {"x"}]} for s in range(60)]
with table.batch_writer() as batch:
    for item in items:
        batch.put_item(item)

counters = boto3.resource("dynamodb").Table("counters")
for calls in count(1):
    counter = counters.update_item(
        Key={"id": "boto3"}, UpdateExpression="ADD n :one", ExpressionAttributeValues={":one": 1},
        ReturnValues="ALL_NEW")["Attributes"]
    assert counter["n"] == calls, (counter, calls)
    if "done" in counter:
        break

client = table.meta.client
pages = client.get_paginator("query").paginate(TableName="boto3", KeyConditionExpression=Key("p").eq("ü😀"), Limit=7)
assert [item for page in pages for item in page["Items"]] == items
try:
    table.put_item(Item=items[0], ConditionExpression=Attr("p").not_exists())
    raise AssertionError("the condition was ignored")
except client.exceptions.ConditionalCheckFailedException:
    table.delete()
