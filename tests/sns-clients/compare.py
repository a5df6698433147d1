"""Runs the same calls against Quorate at a local port and against moto, which runs inside this process.

It fails if a result differs without an entry in differences.py, or if an entry no longer describes a difference.
"""

import json
import os
import re
import sys

os.environ.update(
    AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="test", AWS_DEFAULT_REGION="us-east-1",
    AWS_EC2_METADATA_DISABLED="true", AWS_MAX_ATTEMPTS="1", AWS_CONFIG_FILE=os.devnull,
    AWS_SHARED_CREDENTIALS_FILE=os.devnull, MOTO_ACCOUNT_ID="000000000000")

import boto3
from botocore.exceptions import ClientError
from moto import mock_aws

from differences import DIFFERENCES

TOPICS, QUEUES = (f"arn:aws:{service}:us-east-1:000000000000:" for service in ("sns", "sqs"))
RAW = {"RawMessageDelivery": "true"}
TERMS = {
    "string": ["red"], "strings": ["red", "blue"], "number": [5], "fraction": [5.5], "true": [True], "null": [None],
    "prefix": [{"prefix": "re"}], "suffix": [{"suffix": "ue"}], "case": [{"equals-ignore-case": "Red"}],
    "wildcard": [{"wildcard": "b*e"}], "cidr": [{"cidr": "10.0.0.0/24"}], "exists": [{"exists": True}],
    "absent": [{"exists": False}], "but": [{"anything-but": "red"}], "but-list": [{"anything-but": ["red", "blue"]}],
    "but-number": [{"anything-but": [5]}], "but-prefix": [{"anything-but": {"prefix": "re"}}],
    "but-suffix": [{"anything-but": {"suffix": "ue"}}], "equal": [{"numeric": ["=", 5]}],
    "range": [{"numeric": [">", 5, "<=", 7]}], "below": [{"numeric": ["<", 5.5]}],
}
TEXTS = {"red": "red", "RED": "RED", "blue": "blue", "ip": "10.0.0.7", "list": ["red", "green"]}
NUMBERS = {"5": 5, "5.5": 5.5, "7": 7, "numbers": [1, 7]}
LITERALS = {"true": [True], "null": [None], "red": "red"}


def attribute(value):
    if isinstance(value, bytes):
        return {"DataType": "Binary", "BinaryValue": value}
    kind = "String" if isinstance(value, str) else "String.Array" if isinstance(value, list) else "Number"
    return {"DataType": kind, "StringValue": value if kind == "String" else json.dumps(value)}


class Side:
    """Records the results of one server, each leaf of a response under its own name."""

    def __init__(self, endpoint):
        self.sns, self.sqs = (boto3.Session().client(name, endpoint_url=endpoint) for name in ("sns", "sqs"))
        self.results = {}
        for episode in (topics, subscriptions, messages, batches, fifo, filters):
            episode(self)

    def note(self, name, value):
        if isinstance(value, str) and value.startswith("{") and name.endswith(("Body", "/Policy")):
            value = json.loads(value)
        elif name.endswith("/EffectiveDeliveryPolicy"):
            value = next(iter(json.loads(value)))
        elif name.endswith("URL"):
            value = re.sub(r"^http://127\.0\.0\.1:\d+", "", value)
        if isinstance(value, dict | list):
            for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
                self.note(f"{name}/{key}", inner)
        else:
            self.results[name] = re.sub(r"\w{8}(-\w{4}){3}-\w{12}|^\d{20}$|^[\d-]{10}T[\d:.]{12}Z$", "*", str(value))

    def call(self, name, action, **arguments):
        try:
            response = getattr(self.sns, action)(**arguments)
        except ClientError as error:
            status = error.response["ResponseMetadata"]["HTTPStatusCode"]
            return self.note(name, f"{status} {error.response['Error']['Code']}")
        self.note(name, response.pop("ResponseMetadata")["HTTPStatusCode"])
        self.note(name, response)

    def topic(self, name, **attributes):
        return self.sns.create_topic(Name=name, Attributes=attributes)["TopicArn"]

    def subscribe(self, topic, queue, **attributes):
        self.sqs.create_queue(QueueName=queue, Attributes={"FifoQueue": "true"} if "." in queue else {})
        return self.sns.subscribe(
            TopicArn=topic, Protocol="sqs", Endpoint=QUEUES + queue, Attributes=attributes)["SubscriptionArn"]

    def receive(self, queue):
        received = self.sqs.receive_message(
            QueueUrl=self.sqs.get_queue_url(QueueName=queue)["QueueUrl"], MaxNumberOfMessages=10,
            MessageAttributeNames=["All"], MessageSystemAttributeNames=["MessageGroupId", "MessageDeduplicationId"])
        return [{key: one.get(key, {}) for key in ("Body", "MessageAttributes", "Attributes")}
                for one in received.get("Messages", [])]


def topics(side):
    topic, missing = side.topic("first"), TOPICS + "missing"
    side.call("create again", "create_topic", Name="first")
    side.call("list topics", "list_topics")
    for name in ("a b", "a" * 256, "a" * 257, "a.fifo"):
        side.call(f"create {name[:6]} {len(name)}", "create_topic", Name=name)
    side.call("create fifo without suffix", "create_topic", Name="b", Attributes={"FifoTopic": "true"})
    side.call("set name", "set_topic_attributes", TopicArn=topic, AttributeName="DisplayName", AttributeValue="<ü>")
    side.call("topic", "get_topic_attributes", TopicArn=topic)
    for name in ("Unknown", "KmsMasterKeyId"):
        side.call(f"set {name}", "set_topic_attributes", TopicArn=topic, AttributeName=name, AttributeValue="x")
    tags = [{"Key": f"k{n}", "Value": f"v {n}"} for n in range(51)]
    side.call("tag", "tag_resource", ResourceArn=topic, Tags=tags[:3])
    side.call("tag too many", "tag_resource", ResourceArn=topic, Tags=tags)
    side.call("untag", "untag_resource", ResourceArn=topic, TagKeys=["k1", "other"])
    side.call("tags", "list_tags_for_resource", ResourceArn=topic)
    side.call("tags of missing", "list_tags_for_resource", ResourceArn=missing)
    for action in ("get_topic_attributes", "list_subscriptions_by_topic", "delete_topic"):
        side.call(f"{action} of missing", action, TopicArn=missing)
    side.call("publish to missing", "publish", TopicArn=missing, Message="m")


def subscriptions(side):
    topic = side.topic("subscribed")
    arn = side.subscribe(topic, "subscriber", FilterPolicy='{"k": ["a"]}', **RAW)
    side.note("subscribe again", arn == side.subscribe(topic, "subscriber"))
    side.call("subscription", "get_subscription_attributes", SubscriptionArn=arn)
    side.call("list subscriptions", "list_subscriptions")
    side.call("list by topic", "list_subscriptions_by_topic", TopicArn=topic)
    invalid = {
        "keys": {key: [1] for key in "abcdef"}, "combinations": {"k": list(range(151))}, "nested": {"a": {"b": [1]}},
        "operator": {"k": [{"like": "a"}]}, "exists": {"k": [{"exists": 1}]}, "list": {"k": [[1]]},
        "range": {"k": [{"numeric": [">", 2, "<", 1]}]}, "operand": {"k": [{"numeric": [">", "1"]}]},
    }
    for name, policy in invalid.items():
        side.call(f"invalid {name}", "set_subscription_attributes", SubscriptionArn=arn, AttributeName="FilterPolicy",
                  AttributeValue=json.dumps(policy))
    side.call("set unknown", "set_subscription_attributes", SubscriptionArn=arn, AttributeName="A", AttributeValue="b")
    side.call("unsubscribe", "unsubscribe", SubscriptionArn=arn)
    side.call("unsubscribe again", "unsubscribe", SubscriptionArn=arn)
    side.call("ended subscription", "get_subscription_attributes", SubscriptionArn=arn)
    side.call("subscribe email", "subscribe", TopicArn=topic, Protocol="email", Endpoint="a@example.com")
    side.call("subscribe name", "subscribe", TopicArn=topic, Protocol="sqs", Endpoint="subscriber")


def messages(side):
    topic, unread = side.topic("messages"), side.topic("unread")
    side.subscribe(topic, "wrapped")
    fields = {name: attribute(value) for name, value in {"s": "ü", "n": 1.5, "b": b"\0\xff", "l": ["a", 1]}.items()}
    side.call("publish", "publish", TopicArn=topic, Message='a+b "ü"\n😀', Subject="s", MessageAttributes=fields)
    side.note("wrapped", side.receive("wrapped"))
    side.subscribe(topic, "raw", **RAW)
    del fields["b"]  # moto crashes on the raw delivery of a binary attribute.
    side.call("publish to target", "publish", TargetArn=topic, Message="target", MessageAttributes=fields)
    for structure in ({"default": "d", "sqs": "q"}, {"default": "d", "http": "h"}):
        side.sns.publish(TopicArn=topic, Message=json.dumps(structure), MessageStructure="json")
    side.note("raw", side.receive("raw"))
    for name, arguments in {
        "empty": {"Message": ""}, "largest": {"Message": "m" * 262144}, "too large": {"Message": "m" * 262145},
        "large attribute": {"MessageAttributes": {"a": attribute("a" * 262144)}},
        "long subject": {"Subject": "s" * 101}, "two lines": {"Subject": "a\nb"}, "group": {"MessageGroupId": "g"},
        "deduplication": {"MessageDeduplicationId": "d"}, "no default": {"Message": "{}", "MessageStructure": "json"},
        "empty attribute": {"MessageAttributes": {"a": attribute("")}},
        "no number": {"MessageAttributes": {"a": {"DataType": "Number", "StringValue": "x"}}},
    }.items():
        side.call(f"publish {name}", "publish", TopicArn=unread, **{"Message": "m", **arguments})


def batches(side):
    topic = side.topic("batches")
    side.subscribe(topic, "batched", **RAW)
    for name, ids in {"batch": "abc", "batch repeated": "aa", "batch of 11": "abcdefghijk"}.items():
        entries = [{"Id": one, "Message": one, "MessageAttributes": {"k": attribute(one)}} for one in ids]
        side.call(name, "publish_batch", TopicArn=topic, PublishBatchRequestEntries=entries)
    side.note("batched", side.receive("batched"))
    entries = [{"Id": one, "Message": one * 140_000} for one in "ab"]
    side.call("batch too long", "publish_batch", TopicArn=topic, PublishBatchRequestEntries=entries)


def fifo(side):
    topic = side.topic("ordered.fifo", FifoTopic="true")
    side.subscribe(topic, "ordered.fifo", **RAW)
    side.call("fifo without group", "publish", TopicArn=topic, Message="m", MessageDeduplicationId="d")
    side.call("fifo without id", "publish", TopicArn=topic, Message="m", MessageGroupId="g")
    for text in "abac":
        side.call("fifo", "publish", TopicArn=topic, Message=text, MessageGroupId="g", MessageDeduplicationId=text)
    side.note("ordered", side.receive("ordered.fifo"))


def filters(side):
    policies = {name: {"k": terms} for name, terms in TERMS.items()}
    policies |= {"or": {"$or": [{"k": ["blue"]}, {"j": ["x"]}]}, "and": {"k": ["red"], "j": [{"exists": False}]}}
    for name, policy in policies.items():
        values = LITERALS if name in LITERALS else NUMBERS if "5" in str(policy) else TEXTS
        sent = {label: {"k": value} for label, value in values.items()} | {"other": {"j": "x"}, "none": {}}
        for scope in ("Attributes", "Body"):
            side.note(f"filter {scope} {name}", passing(side, f"{scope}-{name}", scope, policy, sent))


def passing(side, name, scope, policy, sent):
    """Returns the labels of the messages that pass a filter. In a body, their fields are nested."""
    topic, policy = side.topic(name), {"in": policy} if scope == "Body" else policy
    try:
        side.subscribe(topic, name, FilterPolicyScope=f"Message{scope}", FilterPolicy=json.dumps(policy), **RAW)
    except ClientError as error:
        return error.response["Error"]["Code"]
    side.sns.publish_batch(TopicArn=topic, PublishBatchRequestEntries=[
        {"Id": str(n), "Message": json.dumps({"label": label, "in": fields}),
         "MessageAttributes": {key: attribute(value) for key, value in fields.items()}}
        for n, (label, fields) in enumerate(sent.items())])
    return " ".join(json.loads(one["Body"])["label"] for one in side.receive(name))


def main():
    ours = Side(f"http://127.0.0.1:{int(sys.argv[1])}").results
    with mock_aws():
        theirs = Side(None).results
    names = sorted(ours.keys() | theirs.keys())
    differing = {name for name in names if ours.get(name) != theirs.get(name)}
    differing -= {name for name in differing if "/" in name and name.split("/")[0] in differing}
    expected = {name: value for results in DIFFERENCES.values() for name, value in results.items()}
    problems = [f"{name}: Quorate has {ours.get(name)!r}, moto has {theirs.get(name)!r}"
                for name in sorted(differing | expected.keys())
                if name not in differing or (name, ours.get(name)) not in expected.items()]
    print(f"{len(names)} results, {len(differing)} differences")
    sys.exit("\n".join(problems) or 0)


main()
