using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>
/// A client for a Quorate or etcd v3 cluster. It is thread-safe, so use one instance for the whole process. It connects
/// on the first call.
/// </summary>
public sealed class QuorateClient : IDisposable
{
    /// <summary>Of locks, leaderships and registrations: several renewals may fail, and a death is noticed soon.</summary>
    internal static readonly TimeSpan DefaultTimeToLive = TimeSpan.FromSeconds(15);

    private const string Overloads = "The overloads differ in the types of their required parameters.";

    private readonly ITransport _transport;
    private readonly TokenKeeper _tokens;
    private readonly TransactionOutcomes _outcomes;

    /// <summary>Creates a client.</summary>
    /// <exception cref="ArgumentException">The options are invalid. The message lists all problems.</exception>
    public QuorateClient(QuorateClientOptions options)
        : this(Checked(options), new GrpcTransport(options), checksCluster: true)
    {
    }

    /// <summary>Creates a client with default options.</summary>
    /// <param name="endpoints">
    /// The members' client URLs. Each may be a connection string that lists several, separated by commas.
    /// <c>host:port</c> stands for <c>http://host:port</c>.
    /// </param>
    public QuorateClient(params ReadOnlySpan<string> endpoints)
        : this(OptionsOf(endpoints))
    {
    }

    internal QuorateClient(QuorateClientOptions options, ITransport transport, bool checksCluster = false)
    {
        _transport = transport;
        _tokens = new TokenKeeper(transport, options);
        ClusterGuard? guard = checksCluster && options.Endpoints.Count > 1 ? new(transport, options) : null;
        Calls = new CallPipeline(transport, _tokens, options, guard);
        Kv = new KvClient(Calls, options.CallTimeout);
        Leases = new LeaseClient(Calls);
        _outcomes = new(Calls);
    }

    /// <summary>Reads and writes keys, and runs transactions.</summary>
    public KvClient Kv { get; }

    /// <summary>Grants, renews and revokes leases.</summary>
    public LeaseClient Leases { get; }

    internal CallPipeline Calls { get; }

    /// <summary>
    /// Watches keys for changes until it is canceled. The watch resumes after broken connections, member failures and
    /// leader changes.
    /// </summary>
    /// <remarks>
    /// Every event is delivered exactly once, in revision order. Each watch has its own stream, so a slow consumer does
    /// not delay other watches.
    /// </remarks>
    /// <param name="keys">The keys to watch.</param>
    /// <param name="options">The start revision and the events to deliver.</param>
    /// <param name="cancellationToken">Stops the watch.</param>
    /// <exception cref="CompactedException">Events were compacted before they were delivered.</exception>
    /// <exception cref="AccessDeniedException">The user may not read these keys.</exception>
    public IAsyncEnumerable<WatchBatch> WatchAsync(KeyRange keys, WatchOptions? options = null, CancellationToken cancellationToken = default) =>
        WatchCursor.BatchesAsync(Calls, keys, options ?? new(), cancellationToken);

    /// <summary>
    /// Yields all keys of a range, first as they are now and then after each change. The keys are held in memory, so
    /// use it only for small ranges.
    /// </summary>
    /// <exception cref="UnavailableException">
    /// The initial read failed. After the initial read, the mirror waits for the cluster instead.
    /// </exception>
    public IAsyncEnumerable<MirrorState> MirrorAsync(KeyRange keys, CancellationToken cancellationToken = default) =>
        Mirror.RunAsync(this, keys, cancellationToken);

    /// <summary>
    /// Acquires a distributed lock. Waiters form a fair queue, which is shared with <c>etcdctl lock</c>,
    /// <c>quorate lock</c> and etcd's client libraries.
    /// </summary>
    /// <param name="name">The name of the lock. Its keys begin with <c>name/</c>.</param>
    /// <param name="timeToLive">How long after the holder dies the lock is released. Default: 15 s.</param>
    /// <param name="cancellationToken">Cancels the wait and leaves the queue.</param>
    /// <exception cref="LeaseLostException">The cluster was unreachable for too long during the wait.</exception>
    public async Task<LockHandle> LockAsync(string name, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
    {
        QueuePlace place = await QueuePlace.EnterAsync(this, name, default, timeToLive ?? DefaultTimeToLive, cancellationToken).ConfigureAwait(false);
        try
        {
            await place.WaitAsync(cancellationToken).ConfigureAwait(false);
            return new LockHandle(place);
        }
        catch
        {
            await place.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Acquires a lock if it has no holder and no waiter. Returns null otherwise.</summary>
    /// <inheritdoc cref="LockAsync" path="/param"/>
    public async Task<LockHandle?> TryLockAsync(string name, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
    {
        QueuePlace place = await QueuePlace.EnterAsync(this, name, default, timeToLive ?? DefaultTimeToLive, cancellationToken).ConfigureAwait(false);
        bool isFirst = false;
        try
        {
            isFirst = await place.IsFirstAsync(cancellationToken).ConfigureAwait(false);
            return isFirst ? new LockHandle(place) : null;
        }
        finally
        {
            if (!isFirst) { await place.DisposeAsync().ConfigureAwait(false); }
        }
    }

    /// <summary>Returns the leader election with this name. The method sends no request.</summary>
    public LeaderElection Election(string name) => new(this, name);

    /// <summary>
    /// Opens a session that applies transactions exactly once, so that they can be retried after an unknown outcome.
    /// </summary>
    /// <param name="prefix">The prefix of the session's key. The user needs write permission for it.</param>
    /// <param name="timeToLive">How long the session survives while the cluster is unreachable. Default: 60 s.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<WriteSession> OpenWriteSessionAsync(
        string prefix = "quorate/sessions/", TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) =>
        WriteSession.OpenAsync(this, prefix, timeToLive ?? TimeSpan.FromSeconds(60), cancellationToken);

    /// <summary>
    /// Runs an atomic, strictly serializable transaction across etcd, Redis, Kafka, DynamoDB and queue keyspaces. etcd
    /// does not support this method.
    /// </summary>
    /// <remarks>
    /// The callback reads, computes, and adds writes. The transaction commits only if nothing that it has read has
    /// changed. Otherwise the callback runs again, so it must have no other side effects. A commit with an unknown
    /// outcome is sent again under the same id, to any endpoint, and takes effect at most once.
    /// </remarks>
    /// <typeparam name="T">The type of the callback's result.</typeparam>
    /// <param name="body">The callback. If it throws, nothing is written.</param>
    /// <param name="cancellationToken">Cancels the reads and the wait for the outcome.</param>
    /// <returns>The result of the run that has committed.</returns>
    /// <exception cref="TransactionAbortedException">
    /// The callback has aborted, or a required condition was false. Nothing was written.
    /// </exception>
    /// <exception cref="OutcomeUnknownException">The outcome was still unknown after the call timeout.</exception>
    /// <exception cref="UnavailableException">
    /// The cluster was unavailable, or conflicts lasted, for the call timeout. Nothing was written.
    /// </exception>
    /// <exception cref="RefusedException">The cluster rejected the transaction. Nothing was written.</exception>
    /// <exception cref="CallCanceledException">
    /// The token was canceled. Its <c>Outcome</c> is unknown if the commit had been sent.
    /// </exception>
    /// <exception cref="AlreadyCommittedException">A transaction with the options' id has committed.</exception>
    /// <exception cref="ConcurrentUseException">Tasks of the callback could have lost a write.</exception>
    /// <exception cref="NestedTransactionException">It was started inside a callback, or has started one.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = Overloads)]
    public Task<T> TransactAsync<T>(
        Func<QuorateTransaction, Task<T>> body, CancellationToken cancellationToken = default) =>
        TransactAsync(body, options: null, cancellationToken);

    /// <summary>Runs a transaction across keyspaces, with options.</summary>
    /// <inheritdoc cref="TransactAsync{T}(Func{QuorateTransaction, Task{T}}, CancellationToken)"/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = Overloads)]
    [OverloadResolutionPriority(1)] // Otherwise, "new() { ... }" would stand for the cancellation token.
    public async Task<T> TransactAsync<T>(
        Func<QuorateTransaction, Task<T>> body, TransactionOptions? options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        T value = default!;
        await TransactAsync(RunAsync, options, cancellationToken).ConfigureAwait(false);
        return value;

        async Task RunAsync(QuorateTransaction transaction) =>
            value = CallbackRun.Finished(transaction, await body(transaction).ConfigureAwait(false));
    }

    /// <summary>Runs a transaction across keyspaces whose callback has no result.</summary>
    /// <inheritdoc cref="TransactAsync{T}(Func{QuorateTransaction, Task{T}}, CancellationToken)"
    ///     path="/*[self::remarks or self::param or self::exception]"/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = Overloads)]
    public Task TransactAsync(Func<QuorateTransaction, Task> body, CancellationToken cancellationToken = default) =>
        TransactAsync(body, options: null, cancellationToken);

    /// <summary>Runs a transaction across keyspaces whose callback has no result, with options.</summary>
    /// <inheritdoc cref="TransactAsync(Func{QuorateTransaction, Task}, CancellationToken)"/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = Overloads)]
    [OverloadResolutionPriority(1)]
    public async Task TransactAsync(
        Func<QuorateTransaction, Task> body, TransactionOptions? options, CancellationToken cancellationToken = default)
    {
        TransactionResult result =
            await Start(body, options, allowsAsyncVoid: false, cancellationToken).ConfigureAwait(false);
        if (result.Failure is { } failure) { throw failure; }
    }

    /// <summary>
    /// Runs a transaction as <c>TransactAsync</c> does, but does not throw if a required condition is false. The caller
    /// must check <see cref="TransactionResult.Committed"/>. The result also has a session token.
    /// </summary>
    /// <inheritdoc cref="TransactAsync{T}(Func{QuorateTransaction, Task{T}}, CancellationToken)"
    ///     path="/*[self::remarks or self::param]"/>
    [SuppressMessage("ApiDesign", "RS0027", Justification = Overloads)]
    public Task<TransactionResult> RunTransactionAsync(
        Func<QuorateTransaction, Task> body, CancellationToken cancellationToken = default) =>
        RunTransactionAsync(body, options: null, cancellationToken);

    /// <inheritdoc cref="RunTransactionAsync(Func{QuorateTransaction, Task}, CancellationToken)"/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = Overloads)]
    [OverloadResolutionPriority(1)]
    public Task<TransactionResult> RunTransactionAsync(
        Func<QuorateTransaction, Task> body, TransactionOptions? options,
        CancellationToken cancellationToken = default) =>
        Start(body, options, allowsAsyncVoid: true, cancellationToken);

    /// <summary>Finds out whether a transaction across keyspaces with an unknown outcome has committed.</summary>
    /// <remarks>
    /// It works for 9 minutes. For a <see cref="TransactionOptions.Id"/>, any client of the same user can ask. An id
    /// that a client has generated needs that client, which sends the request again and may so complete the commit.
    /// </remarks>
    /// <param name="id">The <see cref="OutcomeUnknownException.Id"/>.</param>
    /// <param name="sentAt">
    /// When the first transaction with this id began. Another client needs it for the answer false.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>True if it has committed. False if it has not, and never will.</returns>
    /// <exception cref="OutcomeUnknownException">The outcome is still unknown.</exception>
    public Task<bool> ResolveAsync(
        string id, DateTimeOffset? sentAt = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        UnicodeText.Check(id);
        return _outcomes.ResolveAsync(id, sentAt, cancellationToken);
    }

    /// <summary>
    /// Consumes a topic or a queue until it is canceled, and applies each message exactly once. The handler adds the
    /// message's effect to a transaction, which also acknowledges the message.
    /// </summary>
    /// <remarks>
    /// The handler may run several times for a message, so it must have no other side effects. Consumers of one group
    /// or queue share the messages. A message whose handler keeps failing moves to the dead letters. While the cluster
    /// is unavailable, the consumer waits.
    /// </remarks>
    /// <param name="source">The topic or the queue.</param>
    /// <param name="handler">Handles one message at a time, in order.</param>
    /// <param name="options">The retries and the callbacks for failures.</param>
    /// <param name="cancellationToken">Stops the consumer. The task then completes without an exception.</param>
    /// <exception cref="RefusedException">
    /// The source, a keyspace, or a table, topic, queue or exchange of the handler does not exist, the user lacks a
    /// permission, or the cluster is too old. No message is blamed.
    /// </exception>
    /// <exception cref="NestedTransactionException">It was started inside a callback, or has started one.</exception>
    /// <exception cref="TooManyDeadLettersException">Too many messages in a row have failed.</exception>
    public Task ConsumeAsync(
        MessageSource source, Func<ConsumedMessage, QuorateTransaction, Task> handler, ConsumerOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return ConsumeBatchAsync(
            source, (batch, one) => handler(batch[0], one), options, maxBatchSize: 1, cancellationToken);
    }

    /// <summary>
    /// Consumes a topic or a queue as <see cref="ConsumeAsync"/> does, but applies several messages in one transaction.
    /// </summary>
    /// <remarks>
    /// A batch has the messages that are available, so none waits for others. If a batch fails or exceeds a limit of
    /// transactions, the consumer halves it. Only a message that fails alone can move to the dead letters.
    /// </remarks>
    /// <param name="source">The topic or the queue.</param>
    /// <param name="handler">Handles one batch at a time. It has at least one message, and they are in order.</param>
    /// <param name="options">The retries and the callbacks for failures.</param>
    /// <param name="maxBatchSize">The maximum number of messages in a batch, from 1 to 1,000.</param>
    /// <param name="cancellationToken">Stops the consumer. The task then completes without an exception.</param>
    /// <inheritdoc cref="ConsumeAsync" path="/exception"/>
    public Task ConsumeBatchAsync(
        MessageSource source, Func<IReadOnlyList<ConsumedMessage>, QuorateTransaction, Task> handler,
        ConsumerOptions? options = null, int maxBatchSize = 100, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(handler);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBatchSize, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(maxBatchSize, 1000);
        options ??= new();
        if (source.IsTopic && options.VisibilityTimeout is not null)
        {
            throw new ArgumentException("A topic has no VisibilityTimeout. Remove the option.", nameof(options));
        }

        if (!options.Independent) { CallbackRun.ThrowIfNested(); }
        return new MessageConsumer(Calls, source, handler, options, new(maxBatchSize), cancellationToken).RunAsync();
    }

    /// <summary>Closes all connections. Calls in progress fail.</summary>
    public void Dispose()
    {
        _transport.Dispose();
        _tokens.Dispose();
    }

    private static QuorateClientOptions OptionsOf(ReadOnlySpan<string> endpoints)
    {
        var options = new QuorateClientOptions();
        foreach (string endpoint in string.Join(',', endpoints)
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            bool lacksScheme = !endpoint.Contains("://", StringComparison.Ordinal)
                && endpoint.Split(':') is [_, .., var port] && ushort.TryParse(port, out _);
            options.Endpoints.Add(
                Uri.TryCreate(lacksScheme ? $"http://{endpoint}" : endpoint, UriKind.Absolute, out Uri? uri)
                    ? uri
                    : throw new ArgumentException(
                        $"'{endpoint}' is not an address; write http://host:2379", nameof(endpoints)));
        }

        return options;
    }

    private static QuorateClientOptions Checked(QuorateClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        string problems = string.Join(' ', options.Problems());
        return problems.Length == 0 ? options : throw new ArgumentException(problems, nameof(options));
    }

    private Task<TransactionResult> Start(
        Func<QuorateTransaction, Task> body, TransactionOptions? options, bool allowsAsyncVoid, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(body);
        if (options is not { Independent: true }) { CallbackRun.ThrowIfNested(); }
        TransactionRunner runner =
            new(Calls) { Outcomes = _outcomes, Id = options?.Id, AllowsAsyncVoid = allowsAsyncVoid };
        return runner.RunAsync(body, stop);
    }
}
