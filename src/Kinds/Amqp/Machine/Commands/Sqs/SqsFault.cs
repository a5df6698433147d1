namespace Quorate.Amqp.Machine;

/// <summary>The errors that only SQS and SNS have, by their names there. It is the only number of a failure.</summary>
public enum SqsFault
{
    /// <summary>A parameter does not fit the queue.</summary>
    InvalidParameterValue = 1,

    /// <summary>The queue needs a further parameter.</summary>
    MissingParameter = 2,

    /// <summary>The queue cannot have the attribute.</summary>
    InvalidAttributeName = 3,

    /// <summary>The attribute cannot have the value.</summary>
    InvalidAttributeValue = 4,

    /// <summary>The queue exists with other attributes.</summary>
    QueueNameExists = 5,

    /// <summary>The task does not exist, or has ended.</summary>
    ResourceNotFoundException = 6,

    /// <summary>The queue already has a running task.</summary>
    UnsupportedOperation = 7,

    /// <summary>A parameter does not fit the topic or one of its queues.</summary>
    InvalidParameter = 20,

    /// <summary>The topic or the subscription does not exist.</summary>
    NotFound = 21,

    /// <summary>A subscription is paused.</summary>
    InvalidState = 22,

    /// <summary>A subscribed queue is full.</summary>
    OverLimit = 23,

    /// <summary>A batch exceeds the topic's size limit.</summary>
    BatchRequestTooLong = 24,

    /// <summary>The topic has too many tags.</summary>
    TagLimitExceeded = 25,

    /// <summary>The topic has too many subscriptions.</summary>
    SubscriptionLimitExceeded = 26,

    /// <summary>The topic has too many filter policies.</summary>
    FilterPolicyLimitExceeded = 27,
}

/// <summary>Builds failures.</summary>
internal static class SqsFaults
{
    public static OpResult Because(this SqsFault fault, string text) =>
        new(ReplyCode.PreconditionFailed, text) { Numbers = [(long)fault] };
}
