using System.Collections.Immutable;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Doors.Safety;
using Quorate.Doors.Transactions;
using Quorate.Node.Logging;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Notifications;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine;

namespace Quorate.S3.Door;

/// <summary>What the S3 door needs.</summary>
internal sealed record S3ServerOptions : ConnectionDoorOptions
{
    /// <summary>The server's log.</summary>
    public required INodeLog Log { get; init; }

    /// <inheritdoc cref="S3Keyspace.Limits"/>
    public S3Limits Limits { get; init; } = S3Limits.Default;

    /// <inheritdoc cref="S3Keyspace.Domains"/>
    public ImmutableArray<string> Domains { get; init; } = [];

    /// <inheritdoc cref="S3Keyspace.AllowedHosts"/>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>The names of all services at the shared AWS port.</summary>
    public ImmutableArray<string> AwsServices { get; init; } = [];

    /// <inheritdoc cref="S3Keyspace.Relay"/>
    public IEventRelay? Relay { get; init; }
}

/// <summary>The S3 door. Every member has one, even without a port, because every member can store chunks.</summary>
internal sealed class S3Server : ConnectionDoor<S3Keyspace>, IShardDoor, ISafetySource
{
    private readonly S3ServerOptions _options;
    private readonly NotificationRelay? _relay;

    /// <param name="options">The options.</param>
    public S3Server(S3ServerOptions options)
        : base(options)
    {
        _options = options;
        Chunks = new ChunkService(new ChunkServiceOptions
        {
            Node = options.Node,
            Memory = options.Memory,
            Scheduler = DoorScheduler.Of(options.Node),
            Limits = options.Limits,
            Seed = NewSeed(),
        });
        Upkeep = new(options.Node, Chunks, DoorScheduler.Of(options.Node), options.Limits, options.Log);
        _relay = options.Relay is null
            ? null
            : new(options.Node, DoorScheduler.Of(options.Node), options.Relay, options.Limits, options.Log);
    }

    /// <inheritdoc/>
    public override string Name => S3Kind.Machine.Name;

    /// <summary>Stores and moves the chunks of all keyspaces.</summary>
    public ChunkService Chunks { get; }

    /// <summary>Repairs, scrubs and collects them.</summary>
    public StorageUpkeep Upkeep { get; }

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> FullAnswer { get; } = ErrorResponse.Unavailable(S3Error.SlowDown);

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> AwayAnswer { get; } = ErrorResponse.Unavailable(S3Error.ServiceUnavailable);

    /// <inheritdoc/>
    public override bool HasTransfers => true;

    /// <inheritdoc/>
    public override Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known)
    {
        connection.Features.Set(port);
        return S3Connection.ServeAsync(connection, KeyspaceOf(port.Keyspace!), known, Stops);
    }

    /// <inheritdoc/>
    public ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        Upkeep.AnswerAsync(shard, question, stop);

    /// <inheritdoc/>
    public bool NeedsReplica(ShardId shard, ReadOnlySpan<byte> question) => Upkeep.NeedsReplica(shard, question);

    /// <inheritdoc/>
    public IEnumerable<(ShardId Shard, double Seconds)> Lags() => Upkeep.Lags();

    /// <inheritdoc/>
    public ValueTask<HeldChunks[]?> ChunksAsync(ShardId volume, bool isFresh, CancellationToken stop) =>
        Upkeep.ChunksAsync(volume, isFresh, stop);

    /// <inheritdoc/>
    public override void WriteMetrics(MetricsText page, string? keyspace)
    {
        Upkeep.WriteMetrics(page, keyspace);
        _relay?.WriteMetrics(page, keyspace);
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync().ConfigureAwait(false);
        Chunks.Dispose();
    }

    /// <inheritdoc/>
    protected override S3Keyspace Open(string name) => new(_options.Node, name, Chunks.BodiesOf, NewSeed())
    {
        SlowRequests = _options.Slow,
        Audit = _options.Audit,
        PasswordCost = _options.PasswordCost,
        Memory = _options.Memory,
        Limits = _options.Limits,
        Domains = _options.Domains,
        AllowedHosts = _options.AllowedHosts,
        AwsServices = _options.AwsServices,
        Relay = _options.Relay,
        Upkeep = Upkeep,
    };

    /// <inheritdoc/>
    protected override IEnumerable<CallMeter> MetersOf(S3Keyspace keyspace) => keyspace.Meters.All;

    /// <inheritdoc/>
    protected override IEnumerable<(string Name, Func<Task> Run)> Tasks() =>
    [
        ("upkeep", () => Upkeep.RunAsync(Stops)),
        ("notifications", () => _relay?.RunAsync(Stops) ?? Task.CompletedTask),
    ];

    private static ulong NewSeed() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
}
