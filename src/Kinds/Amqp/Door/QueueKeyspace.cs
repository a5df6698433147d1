using System.Collections.Concurrent;
using System.Collections.Immutable;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;

namespace Quorate.Amqp.Door;

/// <summary>What the clients of one keyspace share on this member. Thread-safe.</summary>
internal sealed class QueueKeyspace : KeyspaceHandle, IDisposable
{
    /// <summary>The version of RabbitMQ that the door reports. Clients choose their behavior by it.</summary>
    public const string RabbitMqVersion = "4.2.0";

    /// <summary>The name of the cluster in the handshake and in the management API.</summary>
    public const string ClusterName = "quorate";

    private readonly ConcurrentDictionary<string, QueueMeter> _meters = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<Type, Lazy<object>> _parts = new();
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));
    private readonly Waiters<Func<IReadView, bool>, bool> _waiters;

    /// <param name="node">The node.</param>
    /// <param name="name">The keyspace's name. It need not exist yet.</param>
    /// <param name="scheduler">The threads and the clock. Null means those of a real node.</param>
    public QueueKeyspace(INodeClient node, string name, DoorScheduler? scheduler = null)
        : base(new(node, AmqpKind.Machine.Name), name, AmqpKind.Machine.Id, scheduler)
    {
        _waiters = new(node, Scheduler, static (view, holds) => holds(view), static (isMet, _) => isMet);
        Logins = new(this);
    }

    /// <summary>The server's log. Default: no log.</summary>
    public INodeLog Log { get; init; } = NoLog.Instance;

    /// <summary>The host names that unencrypted HTTP requests may use. An empty list allows all.</summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>Its ports on this member.</summary>
    public ImmutableArray<DoorPort> Ports { get; init; } = [];

    /// <summary>True if a router takes the connections that the door hands over. The simulator has none.</summary>
    public bool IsRouted { get; init; }

    /// <summary>True if the keyspace has left this member, and its AMQP connections can follow it.</summary>
    public bool MovesConnections =>
        IsRouted && Node.Level >= FeatureLevel.ConnectionMoves && Find() is not null && IsElsewhere;

    /// <summary>Authenticates clients, and finds their rights.</summary>
    public QueueLogins Logins { get; }

    /// <summary>The meters that have been used.</summary>
    public IEnumerable<QueueMeter> Meters => _meters.Values;

    /// <summary>Tells a client why <see cref="Find"/> returns null, and what the operator can do.</summary>
    public string WhyMissing =>
        IsRestoring ? $"the keyspace {Name} is being restored"
        : Exists ? $"the keyspace {Name} is not an AMQP keyspace; assign another one with --keyspace-listen"
        : Node.IsCatchingUp || Node.IsJoining ? "this member is still starting; try again, or try another member"
        : $"the keyspace {Name} does not exist yet; create it with: quorate keyspace create {Name} --kind amqp";

    /// <inheritdoc/>
    public override ShardId? Find() => Lookup(out _)?.Shard;

    /// <summary>Returns the one instance of what a protocol's clients share. The keyspace disposes of it.</summary>
    public T Part<T>(Func<QueueKeyspace, T> create)
        where T : class =>
        (T)(_parts.GetValueOrDefault(typeof(T)) ?? AddPart(typeof(T), create)).Value;

    /// <summary>Returns the meter of a method or action. The name must be a constant, never a client's text.</summary>
    public QueueMeter Meter(string call, CallType type) => _meters.GetOrAdd(
        call, static (name, made) => new QueueMeter(made.Keyspace, name, made.Type), (Keyspace: this, Type: type));

    /// <summary>Runs a command of the machine. The outcome is <c>NoShard</c> if the keyspace does not exist.</summary>
    public ValueTask<ProposeResult> RunAsync(ReadOnlyMemory<byte> command, CancellationToken stop) =>
        Find() is { } shard
            ? WholeBatch.RunAsync(command, part => ShardClient.ProposeHereAsync(shard, part, stop: stop))
            : new(new ProposeResult(RequestOutcome.NoShard, default));

    /// <summary>Opens a view, which the caller disposes of. Without one, the outcome gives the reason.</summary>
    public ValueTask<ReadResult> ViewAsync(ReadLevel level, CancellationToken stop) =>
        Find() is { } shard
            ? ShardClient.OpenAsync(shard, level, stop: stop)
            : new(new ReadResult(RequestOutcome.NoShard, null));

    /// <summary>Waits until a condition holds in the applied state. Returns false after the timeout.</summary>
    /// <param name="holds">Runs after each change, so it must be cheap. Equal delegates run once for all.</param>
    /// <param name="timeout">The maximum time to wait.</param>
    /// <param name="stop">Ends the wait early, also with false.</param>
    public async Task<bool> WaitUntilAsync(Func<IReadView, bool> holds, TimeSpan timeout, CancellationToken stop)
    {
        if (Find() is not { } shard) { return false; }
        using Waiters<Func<IReadView, bool>, bool>.Waiter waiter = _waiters.Wait(shard, [(holds, false)]);
        var ended = new Signal(Scheduler);
        using ITimer timer = Scheduler.CreateTimer(_ => ended.Tell(), null, timeout, Timeout.InfiniteTimeSpan);
        using CancellationTokenRegistration stopping = stop.Register(ended.Tell);
        _waiters.Check([holds]);
        await Task.WhenAny(waiter.Arrived, ended.Task).ConfigureAwait(false);
        return waiter.Arrived.IsCompleted;
    }

    /// <summary>Logs, at most once a minute, that the door has closed a client's connection, and why.</summary>
    public void NoteClosed(string client, string reason)
    {
        if (!_limiter.MayWrite("closed", out long suppressed)) { return; }
        Log.Write(
            LogSeverity.Warning, "amqp-closed", new("keyspace", Name), new("client", client), new("reason", reason),
            new("suppressed", suppressed));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Lazy<object> part in _parts.Values) { (part.Value as IDisposable)?.Dispose(); }
        _waiters.Dispose();
    }

    private Lazy<object> AddPart(Type type, Func<QueueKeyspace, object> create) =>
        _parts.GetOrAdd(type, new Lazy<object>(() => create(this)));
}
