using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.DynamoDb.Door.Expiry;
using Quorate.DynamoDb.Door.Shards;
using Quorate.DynamoDb.Door.Sites;
using Quorate.DynamoDb.Door.Streams;
using Quorate.DynamoDb.Machine;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door;

/// <summary>What the door does on one member apart from its ports. Both the server and the simulator run it.</summary>
internal sealed class TableService(TableOptions options)
{
    private readonly ConcurrentDictionary<string, TableKeyspace> _keyspaces = new(StringComparer.Ordinal);

    /// <summary>Returns the shared state for a keyspace, which need not exist yet.</summary>
    public TableKeyspace KeyspaceOf(string name) => _keyspaces.GetOrAdd(name, Open, options);

    /// <inheritdoc cref="IShardDoor.AnswerAsync"/>
    public ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        options.Node.Keyspaces.Find(shard) is { } map && map.Machine == DynamoDbKind.Machine.Id
            ? DynamoDbQueries.AnswerAsync(KeyspaceOf(map.Name), shard, question, stop)
            : new(new ShardAnswer(RequestOutcome.NoShard, default));

    /// <summary>How far the sites that this member leads are behind their peers.</summary>
    public IEnumerable<(ShardId Shard, double Seconds)> SiteLags() => options.Node.Keyspaces.All
        .Where(static map => map.Machine == DynamoDbKind.Machine.Id && map.HasSites)
        .SelectMany(map => SiteMetrics.Lags(KeyspaceOf(map.Name)));

    /// <summary>Writes the metrics of one keyspace, or of all if the name is null.</summary>
    public void WriteMetrics(MetricsText page, string? name)
    {
        IEnumerable<Keyspace> shown = options.Node.Keyspaces.All
            .Where(map => map.Machine == DynamoDbKind.Machine.Id && (name ?? map.Name) == map.Name);
        SiteMetrics.Write(page, shown.Where(static map => map.HasSites).Select(map => KeyspaceOf(map.Name)));
        OutboxMetrics.Write(page, [.. shown.Where(static map => map.IsSharded).Select(map => KeyspaceOf(map.Name))]);
    }

    /// <summary>Lists the background tasks, which run until the token is cancelled.</summary>
    public IEnumerable<(string Name, Func<Task> Run)> Tasks(CancellationToken stop)
    {
        var jobs = new LeaderJobs(
            options.Node, options.Scheduler, "dynamodb-upkeep", ShardsOf, JobsOf, isPerTerm: true);
        return [("upkeep", () => jobs.RunAsync(5 * LeaderJobs.Interval, stop))];
    }

    private static IEnumerable<ShardId> ShardsOf(KeyspaceList list) =>
        list.All.Where(static map => map.Machine == DynamoDbKind.Machine.Id).SelectMany(static map => map.AllShards);

    // A keyspace with one shard can become sharded within a term.
    private IEnumerable<IShardJob> JobsOf(Keyspace map)
    {
        TableKeyspace keyspace = KeyspaceOf(map.Name);
        yield return new ExpiryJob(keyspace);
        yield return new CatalogueJob(keyspace);
        if (map.HasSites) { yield return new SiteExchange(keyspace); }
        if (map is { HasSites: true, HasRegions: false }) { yield return new StreamDelivery(keyspace); }
        if (!map.HasSites) { yield return new OutboxJob(keyspace); }
        yield return new RetiredStreamJob(keyspace);
    }

    private static TableKeyspace Open(string name, TableOptions from) => new(from.Node, name, from.Scheduler)
    {
        SlowRequests = from.Slow,
        Audit = from.Audit,
        PasswordCost = from.PasswordCost,
        Memory = from.Memory,
        Driver = { Meter = from.Transactions },
        AllowedHosts = from.AllowedHosts,
    };
}
