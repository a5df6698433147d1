using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The errors of SNS.</summary>
internal static class SnsErrors
{
    // Transactions and seed files show the longer texts that begin with the left side. SNS clients get Amazon's.
    private static readonly (string Start, string Text)[] Wording =
    [
        ("Subject Reason:", "Subject"),
        ("AttributeName Reason:", "AttributeName"),
        ("FifoTopic Reason:", "Topic Name"),
        ("Message too long", "Message too long"),
        ("Batch too long", "The length of all the messages put together is more than the limit."),
        ("The MessageGroupId parameter", "The MessageGroupId parameter is required for FIFO topics"),
        ("The topic should either",
            "The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided "
            + "explicitly"),
        ("The MessageDeduplicationId parameter",
            "MessageDeduplicationId Reason: The request includes MessageDeduplicationId parameter that is not valid "
            + "for this topic type"),
        ("FIFO SQS Queues",
            "Invalid parameter: Endpoint Reason: FIFO SQS Queues can not be subscribed to standard SNS topics"),
        ("FilterPolicy: Filter policy scope",
            "Filter policy scope MessageAttributes does not support nested filter policy"),
    ];

    private static readonly string[] OfAttributes = ["Filter", "RawMessageDelivery:", "RedrivePolicy:"];

    /// <summary>Returns the error for an invalid parameter.</summary>
    public static AwsException Invalid(string text) => new("InvalidParameter", SqsErrors.Quote(text));

    /// <summary>Returns the error for a parameter that breaks a rule.</summary>
    public static AwsException Invalid(string name, string reason) =>
        new("InvalidParameter", $"{SqsErrors.Quote(name)} Reason: {reason}");

    /// <summary>Returns the error for a topic or a subscription that does not exist.</summary>
    public static AwsException Missing(string what) => new("NotFound", $"{what} does not exist");

    /// <summary>Returns an error as SNS names it. The code that SNS shares with SQS throws those of SQS.</summary>
    public static AwsException Translate(AwsException error, SqsAction? action)
    {
        (string code, int status) = error.Code switch
        {
            "InvalidParameterValue" or "InvalidAttributeValue" or "MissingParameter" => ("InvalidParameter", 400),
            "NotFound" when action?.Name is "TagResource" or "UntagResource" or "ListTagsForResource" =>
                ("ResourceNotFound", 404),
            "NotFound" => (error.Code, 404),
            "SubscriptionLimitExceeded" or "FilterPolicyLimitExceeded" or "OverLimit" => (error.Code, 403),
            AwsException.AccessDenied => ("AuthorizationError", 403),
            _ => (SqsErrors.FormCode(error.Code).Split('.')[^1], error.Status),
        };
        string text = Array.Find(Wording, one => Begins(error.Message, one.Start)).Text ?? error.Message;
        if (action?.Name == "Subscribe" && OfAttributes.Any(one => Begins(text, one)))
        {
            text = $"Attributes Reason: {text}";
        }

        return new(code, code == "InvalidParameter" ? $"Invalid parameter: {text}" : text)
        {
            Status = status,
            Outcome = error.Outcome,
        };

        static bool Begins(string text, string start) => text.StartsWith(start, StringComparison.Ordinal);
    }
}
