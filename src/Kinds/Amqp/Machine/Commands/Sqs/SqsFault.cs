namespace Quorate.Amqp.Machine;

/// <summary>The errors that only SQS has, by their names there. It is the only number of a failed operation.</summary>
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
}

/// <summary>Builds failures.</summary>
internal static class SqsFaults
{
    public static OpResult Because(this SqsFault fault, string text) =>
        new(ReplyCode.PreconditionFailed, text) { Numbers = [(long)fault] };
}
