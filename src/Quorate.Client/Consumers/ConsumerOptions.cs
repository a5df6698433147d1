namespace Quorate.Client;

/// <summary>The options of <see cref="QuorateClient.ConsumeAsync"/>.</summary>
public sealed record ConsumerOptions
{
    /// <summary>
    /// How often a message may fail before it moves to the dead letters. Default: 5. An exception of the handler, an
    /// abort, a false condition and an invalid transaction count. Conflicts and failures of the cluster do not.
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
    /// How long a queue hides a received message from other consumers. It should exceed the time of all attempts.
    /// Default: 30 s.
    /// </summary>
    public TimeSpan VisibilityTimeout
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
            field = value;
        }
    } = TimeSpan.FromSeconds(30);

    /// <summary>Gets each failure that the consumer survives, with its message if there is one.</summary>
    public Action<Exception, ConsumedMessage?>? OnError { get; init; }

    /// <summary>Gets each message that has moved to the dead letters, with the name of their topic or queue.</summary>
    public Action<ConsumedMessage, string>? OnDeadLetter { get; init; }
}
