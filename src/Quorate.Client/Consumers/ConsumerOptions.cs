namespace Quorate.Client;

/// <summary>
/// The options of <see cref="QuorateClient.ConsumeAsync"/> and <see cref="QuorateClient.ConsumeBatchAsync"/>.
/// </summary>
public sealed record ConsumerOptions
{
    /// <summary>
    /// How often a message may fail before it moves to the dead letters. Default: 5. An exception of the handler, an
    /// abort, a false condition and an invalid transaction count, and so do earlier deliveries. Conflicts and
    /// failures of the cluster do not. After 10 deliveries, or this many if that is more, it moves without an attempt.
    /// </summary>
    public int MaxAttempts
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1);
            field = value;
        }
    } = 5;

    /// <summary>
    /// The consumer ends with a <see cref="TooManyDeadLettersException"/> when it has moved this many messages in a row
    /// to the dead letters. Default: 10.
    /// </summary>
    public int MaxConsecutiveDeadLetters
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1);
            field = value;
        }
    } = 10;

    /// <summary>The pause after a failure. It doubles with each further one, up to 5 s. Default: 200 ms.</summary>
    public TimeSpan RetryDelay
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
            field = value;
        }
    } = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a queue hides a received message from other consumers. The consumer extends this time if the handler
    /// turns out to need more. Default: the queue's own visibility timeout, or 30 s. A topic refuses the option.
    /// </summary>
    public TimeSpan? VisibilityTimeout
    {
        get;
        init
        {
            if (value is { } time) { ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero); }
            field = value;
        }
    }

    /// <summary>
    /// True to allow the consumer inside the callback of a transaction; see
    /// <see cref="TransactionOptions.Independent"/>.
    /// </summary>
    public bool Independent { get; init; }

    /// <summary>
    /// Gets each failure that the consumer survives, with its message if it concerns a single one. While a handler runs
    /// for more than 30 s, it gets a <see cref="TimeoutException"/> on another thread.
    /// </summary>
    public Action<Exception, ConsumedMessage?>? OnError { get; init; }

    /// <summary>Gets each message that has moved to the dead letters, with the name of their topic or queue.</summary>
    public Action<ConsumedMessage, string>? OnDeadLetter { get; init; }
}
