using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>
/// One run of a transaction across keyspaces; see <see cref="QuorateClient.RunTransactionAsync"/>. Reads go to the
/// cluster at once, and do not see the transaction's own writes. Writes are collected and sent with the commit.
/// </summary>
/// <remarks>Several reads may be in progress at a time. Await all of them before the callback returns.</remarks>
public sealed class QuorateTransaction
{
    private readonly List<TransactionPart> _parts = [];
    private bool _isClosed;

    internal QuorateTransaction(TransactionRunner runner, CancellationToken stop) => (Runner, Stop) = (runner, stop);

    internal TransactionRunner Runner { get; }

    internal CancellationToken Stop { get; }

    internal Lock Gate { get; } = new();

    /// <summary>Returns the part of an etcd keyspace.</summary>
    /// <param name="keyspace">The keyspace's name, such as <c>default</c>.</param>
    public EtcdPart Etcd(string keyspace) => PartOf(keyspace, () => new EtcdPart(this, keyspace));

    /// <summary>Returns the part of a Redis keyspace.</summary>
    /// <param name="keyspace">The keyspace's name.</param>
    public RedisPart Redis(string keyspace) => PartOf(keyspace, () => new RedisPart(this, keyspace));

    /// <summary>Returns the part of a Kafka keyspace.</summary>
    /// <param name="keyspace">The keyspace's name.</param>
    public KafkaPart Kafka(string keyspace) => PartOf(keyspace, () => new KafkaPart(this, keyspace));

    /// <summary>Returns the part of a DynamoDB keyspace.</summary>
    /// <param name="keyspace">The keyspace's name.</param>
    public DynamoDbPart DynamoDb(string keyspace) => PartOf(keyspace, () => new DynamoDbPart(this, keyspace));

    /// <summary>Returns the part of a queue keyspace, for AMQP and SQS. A transaction can have only one.</summary>
    /// <param name="keyspace">The keyspace's name, such as <c>amqp</c>.</param>
    public QueuePart Queues(string keyspace) => PartOf(keyspace, () => new QueuePart(this, keyspace));

    /// <summary>Ends the run, and returns the parts that are not empty.</summary>
    internal TransactionPart[] Close()
    {
        lock (Gate)
        {
            _isClosed = true;
            return _parts.Exists(static part => part.IsReading)
                ? throw new InvalidOperationException("The callback returned before all of its reads had completed.")
                : [.. _parts.Where(static part => !part.IsEmpty)];
        }
    }

    internal void ThrowIfClosed()
    {
        if (_isClosed)
        {
            throw new InvalidOperationException("A transaction cannot be used after its callback has returned.");
        }
    }

    private T PartOf<T>(string keyspace, Func<T> create)
        where T : TransactionPart
    {
        ArgumentException.ThrowIfNullOrEmpty(keyspace);
        lock (Gate)
        {
            TransactionPart? part = _parts.Find(part => part.Keyspace == keyspace);
            if (part is null) { _parts.Add(part = create()); }
            return part as T
                ?? throw new ArgumentException(
                    $"The transaction uses '{keyspace}' with another protocol.", nameof(keyspace));
        }
    }
}

/// <summary>How a transaction across keyspaces has ended.</summary>
public sealed class TransactionResult
{
    internal TransactionResult(bool committed, int runs, string sessionToken) =>
        (Committed, Runs, SessionToken) = (committed, runs, sessionToken);

    /// <summary>
    /// False if a condition that the callback required was false, or a receipt that it acknowledged was stale. The
    /// transaction then changed nothing.
    /// </summary>
    public bool Committed { get; }

    /// <summary>How often the callback ran.</summary>
    public int Runs { get; }

    /// <summary>The token for a <see cref="Session"/> that sees the transaction's writes to etcd keyspaces.</summary>
    public string SessionToken { get; }
}

/// <summary>The result of an operation, which is available once its transaction has committed.</summary>
/// <typeparam name="T">The type of the result.</typeparam>
public sealed class PendingResult<T>
{
    private T _value = default!;

    internal PendingResult()
    {
    }

    /// <summary>True after the commit, unless the server omitted the results because they were too large.</summary>
    public bool HasValue { get; private set; }

    /// <summary>The result.</summary>
    /// <exception cref="InvalidOperationException"><see cref="HasValue"/> is false.</exception>
    public T Value => HasValue
        ? _value
        : throw new InvalidOperationException("The transaction has not committed, or the server omitted its results.");

    internal void Set(T value) => (_value, HasValue) = (value, true);
}
