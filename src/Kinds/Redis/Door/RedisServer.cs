using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.FrontDoors.Dashboard.Reports;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Metrics;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>What the Redis door needs. Read once, when it is made.</summary>
public sealed record RedisServerOptions
{
    /// <summary>The node.</summary>
    public required INodeClient Node { get; init; }

    /// <summary>By which it hears what the machines apply.</summary>
    public required ShardListeners Listeners { get; init; }

    /// <summary>Gets requests that took long or were refused; the node's one for all doors.</summary>
    public SlowRequests Slow { get; init; } = new();

    /// <summary>Where it listens; each port is for a keyspace.</summary>
    public required ImmutableArray<DoorPort> Ports { get; init; }

    /// <summary>Where others can connect to a port; asked of those for cluster clients, which are told all nodes.</summary>
    public Func<DoorPort, (string Host, int Port)> PlaceOf { get; init; } = static port => (port.Address.Address.ToString(), port.Address.Port);

    /// <summary>Longest argument of a command. Default: 16 MiB, what a command of the log may have.</summary>
    public int MaxBulkBytes { get; init; } = 16 * 1024 * 1024 - 64 * 1024;

    /// <summary>Most arguments of a command. Default: 1,048,576, as of Redis' inline limit; its own count is 2^31.</summary>
    public int MaxArguments { get; init; } = 1024 * 1024;

    /// <summary>Makes the keyspaces that are to be there. Begun with the door. Default: none.</summary>
    public Func<CancellationToken, Task> MakeKeyspaces { get; init; } = static _ => Task.CompletedTask;
}

/// <summary>The Redis door: RESP2 and RESP3, for unchanged clients of one Redis server.</summary>
public sealed class RedisServer : IMovingDoor, IShardDoor
{
    internal const string DoorName = "redis";

    private readonly RedisServerOptions _options;
    private readonly ConcurrentDictionary<string, RedisKeyspace> _keyspaces = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stops = new();
    private readonly BacklogBudget _backlogs = new();
    private Task _making = Task.CompletedTask;

    /// <summary>Makes the door.</summary>
    public RedisServer(RedisServerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
    }

    /// <inheritdoc/>
    public string Name => DoorName;

    /// <inheritdoc/>
    public ImmutableArray<DoorPort> Ports => _options.Ports;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> FullAnswer { get; } = "-ERR max number of clients reached\r\n"u8.ToArray();

    /// <inheritdoc/>
    public IEnumerable<KeyspaceCalls> Calls => _keyspaces.Values.Select(static keyspace => new KeyspaceCalls(keyspace.Name, keyspace.Counters.Meters));

    /// <inheritdoc/>
    public void Start() => _making = Task.WhenAll([MakeAsync(), LetGoAsync(), .. Ports.Where(IsCluster).Select(port =>
    {
        (string host, int number) = _options.PlaceOf(port);
        return ServingPlace.KeepAsync(KeyspaceOf(port), host, number, _stops.Token);
    })]);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> AwayAnswer { get; } = "-LOADING Redis is loading the dataset in memory\r\n"u8.ToArray();

    /// <inheritdoc/>
    public Task ServeAsync(ConnectionContext connection, DoorPort port) => ServeAsync(connection, port, known: default);

    /// <inheritdoc/>
    public Task<ReadOnlyMemory<byte>?> ServeAsync(ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known)
    {
        var limits = new RespLimits(_options.MaxBulkBytes, _options.MaxArguments, _options.MaxBulkBytes);
        return RedisConnection.ServeAsync(
            connection, KeyspaceOf(port), IsCluster(port), limits, _backlogs, known, _stops.Token);
    }

    /// <inheritdoc/>
    async ValueTask<ShardAnswer> IShardDoor.AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        if (_options.Node.Keyspaces.Find(shard) is not { } keyspace) { return new(RequestOutcome.NoShard, default); }
        using var stops = CancellationTokenSource.CreateLinkedTokenSource(stop, _stops.Token);
        try
        {
            ProposeResult answer = await KeyspaceOf(keyspace.Name).AnswerAsync(shard, question, stops.Token).ConfigureAwait(false);
            return new(answer.Outcome, answer.Reply);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new(RequestOutcome.Stopping, default); // He was waiting for a key, and does so elsewhere.
        }
    }

    /// <inheritdoc/>
    public void EndStreams() => _stops.Cancel();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stops.CancelAsync().ConfigureAwait(false);
        await _making.ConfigureAwait(false);
        _stops.Dispose();
    }

    private static bool IsCluster(DoorPort port) => port.Scheme.EndsWith("+cluster", StringComparison.Ordinal);

    private RedisKeyspace KeyspaceOf(DoorPort port) => KeyspaceOf(port.Keyspace!);

    private RedisKeyspace KeyspaceOf(string keyspace) => _keyspaces.GetOrAdd(keyspace, name =>
        new RedisKeyspace(_options.Node, _options.Listeners, name, RedisKind.Machine.Id)
        {
            SlowRequests = _options.Slow,

            // A random range needs neither a leader nor a clock. Ids stay below 2^53, since clients keep them in
            // doubles, and above those of earlier releases, which count from 1.
            ClientIdBase = Random.Shared.NextInt64(1L << 40, (1L << 53) - (1L << 40)),
        });

    // Who waits for others would wait for ever where nothing is applied any more.
    private async Task LetGoAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        try
        {
            while (await timer.WaitForNextTickAsync(_stops.Token).ConfigureAwait(false))
            {
                foreach (RedisKeyspace keyspace in _keyspaces.Values)
                {
                    keyspace.LookForLeft();
                    keyspace.RenewLeases();
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The server stops.
        }
    }

    private async Task MakeAsync()
    {
        try
        {
            await _options.MakeKeyspaces(_stops.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The server stops before all are there: the next start goes on.
        }
    }
}
