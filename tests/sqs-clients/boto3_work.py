"""The work of boto3 in SqsClientTests. Today's boto3 sends JSON, and Debian's sends forms."""
import os
import sys
from itertools import count

import boto3
from botocore.exceptions import ClientError

name = sys.argv[1]
sqs = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
assert sqs.meta.service_model.protocol == {"boto3": "json", "forms": "query"}[name]


def create(queue, **attributes):
    url = sqs.create_queue(QueueName=queue, Attributes=attributes, tags={"team": "a&b"})["QueueUrl"]
    return url, sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]


def receive(url, **more):
    return sqs.receive_message(
        QueueUrl=url, WaitTimeSeconds=20, AttributeNames=["All"], MessageAttributeNames=["All"], **more)["Messages"]


dead, dead_arn = create(f"{name}-dead")
work, work_arn = create(f"{name}-work", RedrivePolicy=f'{{"deadLetterTargetArn":"{dead_arn}","maxReceiveCount":1}}')
assert sqs.list_queue_tags(QueueUrl=work)["Tags"] == {"team": "a&b"}
assert sqs.list_queues(QueueNamePrefix=f"{name}-")["QueueUrls"] == [dead, work]
assert sqs.list_dead_letter_source_queues(QueueUrl=dead)["queueUrls"] == [work]

body = "<ü😀 & +%20>\r\n"
attributes = {
    "text": {"DataType": "String.label", "StringValue": body},
    "count": {"DataType": "Number", "StringValue": "007"},
    "bytes": {"DataType": "Binary", "BinaryValue": b"\0\xff"},
}
sent = sqs.send_message_batch(QueueUrl=work, Entries=[
    {"Id": "good", "MessageBody": body, "MessageAttributes": attributes},
    {"Id": "bad", "MessageBody": "late", "DelaySeconds": 901}])
assert [(one["Id"], one["Code"], one["SenderFault"]) for one in sent["Failed"]] == [
    ("bad", "InvalidParameterValue", True)]
receive(work, VisibilityTimeout=0)
[letter] = receive(dead)
assert (letter["MessageId"], letter["Body"]) == (sent["Successful"][0]["MessageId"], body)
assert letter["MessageAttributes"] == attributes
assert letter["MD5OfMessageAttributes"] == sent["Successful"][0]["MD5OfMessageAttributes"]
assert letter["Attributes"]["DeadLetterQueueSourceArn"] == work_arn
sqs.change_message_visibility(QueueUrl=dead, ReceiptHandle=letter["ReceiptHandle"], VisibilityTimeout=0)
if hasattr(sqs, "start_message_move_task"):
    sqs.start_message_move_task(SourceArn=dead_arn)
    assert receive(work)[0]["Body"] == body
    [task] = sqs.list_message_move_tasks(SourceArn=dead_arn)["Results"]
    assert (task["Status"], task["ApproximateNumberOfMessagesMoved"]) == ("COMPLETED", 1)
sqs.delete_queue(QueueUrl=work)
try:
    sqs.get_queue_url(QueueName=f"{name}-work")
    raise AssertionError("the queue still exists")
except ClientError as error:
    assert error.response["Error"]["Code"] == "AWS.SimpleQueueService.NonExistentQueue"

# If a retried send were enqueued again, or a retried receive lost its message, the next body would be wrong.
fifo = sqs.get_queue_url(QueueName=f"{name}.fifo")["QueueUrl"]
for n in count(1):
    sqs.send_message(QueueUrl=fifo, MessageBody=f"{n}", MessageGroupId="all")
    [message] = receive(fifo, MaxNumberOfMessages=10, ReceiveRequestAttemptId=f"{n}")
    assert message["Body"] == f"{n}", (message, n)
    sqs.delete_message(QueueUrl=fifo, ReceiptHandle=message["ReceiptHandle"])
    sqs.tag_queue(QueueUrl=fifo, Tags={"rounds": f"{n}"})
    if "done" in sqs.list_queue_tags(QueueUrl=fifo)["Tags"]:
        break
