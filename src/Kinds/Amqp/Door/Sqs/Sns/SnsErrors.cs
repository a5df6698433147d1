using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The errors of SNS.</summary>
internal static class SnsErrors
{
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
        return new(code, code == "InvalidParameter" ? $"Invalid parameter: {error.Message}" : error.Message)
        {
            Status = status,
            Outcome = error.Outcome,
        };
    }
}
