"""Where Quorate differs from moto: each reason, with Quorate's results. Nothing here was run against Amazon itself.

"API" is the Amazon SNS API Reference, and "Guide" is the Amazon SNS Developer Guide. The result of a filter lists the
messages that pass it. None stands for a field that Quorate leaves out.
"""

INVALID = "400 InvalidParameter"


def both(name, passing):
    return {f"filter {scope} {name}": passing for scope in ("Attributes", "Body")}


DIFFERENCES = {
    # Quorate follows the reference, and moto does not.
    "API, PublishBatch: the messages together must not exceed the topic's MaximumMessageSize.":
        {"batch too long": "400 BatchRequestTooLong"},
    "API, Publish, Message: the size limit covers the body and the attributes.": {"publish large attribute": INVALID},
    "API, Publish, Subject: it has no line breaks.": {"publish two lines": INVALID},
    "API, Publish, MessageStructure: the object must have the key default.": {"publish no default": INVALID},
    "API, Publish, MessageGroupId: it is optional for standard topics.": {"publish group": "200"},
    "API, Publish, SequenceNumber: a FIFO topic returns it.": {"fifo/SequenceNumber": "*"},
    "API, MessageAttributeValue: the message body should not be empty.": {"publish empty": INVALID},
    "API, SetTopicAttributes: it lists the names of the attributes.": {"set Unknown": INVALID},
    "Guide, Key matching: exists false matches only if the message has at least one attribute.":
        {"filter Attributes absent": "other"},
    "Guide, String value matching: anything-but matches an array that has any other value, also in a body.": {
        "filter Body but": "RED blue ip list", "filter Body but-list": "RED ip list",
        "filter Body but-prefix": "RED blue ip list",
    },
    "Guide, Filter policy constraints: a policy can have the keyword null.": both("null", "null"),
    "Guide, IP address matching: SNS has the operator cidr.": both("cidr", "ip"),
    "LocalStack has recorded these attributes at Amazon.": {
        "subscription/Attributes/SubscriptionPrincipal": "arn:aws:iam::000000000000:user/anonymous",
        "topic/Attributes/EffectiveDeliveryPolicy": "http",
    },

    # These two reasons are from memory, and have not been checked against the Guide.
    "SNS has these newer operators, which moto refuses or does not match here.":
        both("wildcard", "blue") | both("case", "red RED list") | both("but-suffix", "red RED ip list"),
    "$or also works within a nested key.": {"filter Body or": "blue other"},

    # The reference leaves room.
    "Guide, String value matching: one value of an array is enough. Quorate applies that to every operator.":
        both("prefix", "red list") | both("below", "5 numbers") | both("range", "5.5 7 numbers"),
    "API, Publish, Errors: both servers refuse. The action has these two codes, and does not say when each applies.": {
        "fifo without group": INVALID, "publish empty attribute": "400 ParameterValueInvalid",
        "publish no number": "400 ParameterValueInvalid",
    },

    # Quorate lacks a feature of Amazon, as docs/protocols/sns.md says.
    "API, Subscribe: Amazon has further protocols.": {"subscribe email": INVALID},
    "API, CreateTopic, KmsMasterKeyId: it names a key of KMS.": {"set KmsMasterKeyId": INVALID},
    "API, CreateTopic, DeliveryPolicy: it applies to HTTP endpoints.": {"topic/Attributes/DeliveryPolicy": None},
    "API, GetTopicAttributes, SignatureVersion: Amazon signs notifications. Their URLs lead to Amazon's servers.": {
        "wrapped/0/Body/Signature": "dW5zaWduZWQ=", "wrapped/0/Body/SignatureVersion": "1",
        "wrapped/0/Body/SigningCertURL": "/SimpleNotificationService-unsigned.pem",
        "wrapped/0/Body/UnsubscribeURL":
            "/?Action=Unsubscribe&SubscriptionArn=arn:aws:sns:us-east-1:000000000000:messages:*",
    },
}
