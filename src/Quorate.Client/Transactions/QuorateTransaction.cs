using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>
/// One run of a transaction across keyspaces; see <c>QuorateClient.TransactAsync</c>. Reads go to the cluster
/// at once, and writes are sent with the commit. A read after a write returns the written state, or throws
/// <see cref="InvalidOperationException"/> if only the server can compute that state.
/// </summary>
/// <remarks>
/// Several tasks may use it at a time, and the callback must await all of them. If they could lose each other's writes,
/// the transaction fails with <see cref="ConcurrentUseException"/>.
/// </remarks>
public sealed class QuorateTransaction
{
    private readonly List<TransactionPart> _parts = [];
    private TransactionAbortedException? _abort;
    private volatile ExceptionDispatchInfo? _fault;
    private bool _isClosed;
    private bool _isAbandoned;
    private bool _hasReturned;

    internal QuorateTransaction(TransactionRunner runner, CancellationToken stop, CancellationToken ended)
    {
        (Runner, Stop, Ended) = (runner, stop, ended);
        Run = new(runner.AllowsAsyncVoid);
        Guard = new(Run);
    }

    internal TransactionRunner Runner { get; }

    internal CallbackRun Run { get; }

    internal ConcurrencyGuard Guard { get; }

    /// <summary>The caller's token.</summary>
    internal CancellationToken Stop { get; }

    /// <summary>Canceled with <see cref="Stop"/>, and when the run is over, so that no read outlives it.</summary>
    internal CancellationToken Ended { get; }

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

    /// <summary>Ends the transaction without a write, even if the callback catches the exception.</summary>
    /// <param name="reason">The <see cref="TransactionAbortedException.Reason"/> that the caller gets.</param>
    /// <exception cref="TransactionAbortedException">Always.</exception>
    [DoesNotReturn]
    public void Abort(string reason)
    {
        ArgumentNullException.ThrowIfNull(reason);
        lock (Gate)
        {
            ThrowIfClosed();
            throw _abort ??= new(reason);
        }
    }

    /// <summary>Ends a run whose callback has returned, and returns the parts that are not empty.</summary>
    internal TransactionPart[] Close()
    {
        lock (Gate)
        {
            _isClosed = true;
            ThrowIfFailed();
            if (_abort is not null) { throw _abort; }
            if (!Guard.IsReading)
            {
                _hasReturned = true;
                return [.. _parts.Where(static part => !part.IsEmpty)];
            }

            _isAbandoned = true;
            throw Runner.Unfinished(
                "The callback returned before all of its reads had completed. Await every task that it starts.");
        }
    }

    /// <summary>Ends a run that does not commit, and returns the parts that have read something.</summary>
    internal TransactionPart[] Abandon()
    {
        lock (Gate)
        {
            (_isClosed, _isAbandoned) = (true, true);
            return [.. _parts.Where(static part => part.HasReadConditions)];
        }
    }

    /// <summary>Prevents the commit, whatever the callback does next. The first fault is reported.</summary>
    internal void Fail(InvalidOperationException fault)
    {
        lock (Gate) { _fault ??= ExceptionDispatchInfo.Capture(ExceptionDispatchInfo.SetCurrentStackTrace(fault)); }
    }

    internal void ThrowIfFailed() => _fault?.Throw();

    internal void ThrowIfAbandoned()
    {
        if (_isAbandoned) { ThrowIfClosed(); }
    }

    internal void ThrowIfClosed()
    {
        const string Message = "A transaction cannot be used after its callback has returned. Await every task that "
            + "the callback starts, and use no async void method in it.";

        // A callback that has failed may leave work behind, because nothing commits.
        if (_isClosed) { throw _hasReturned ? Runner.Unfinished(Message) : new InvalidOperationException(Message); }
    }

    private T PartOf<T>(string keyspace, Func<T> create)
        where T : TransactionPart
    {
        ArgumentException.ThrowIfNullOrEmpty(keyspace);
        lock (Gate)
        {
            ThrowIfClosed();
            TransactionPart? part = _parts.Find(part => part.Keyspace == keyspace);
            if (part is null) { _parts.Add(part = create()); }
            return part as T
                ?? throw new ArgumentException(
                    $"The transaction uses '{keyspace}' with another protocol.", nameof(keyspace));
        }
    }
}
