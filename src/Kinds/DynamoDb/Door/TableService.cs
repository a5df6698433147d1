using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Host;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door;

/// <summary>What the door does on one member apart from its ports. Both the server and the simulator run it.</summary>
internal sealed class TableService(TableOptions options)
{
    private readonly ConcurrentDictionary<string, TableKeyspace> _keyspaces = new(StringComparer.Ordinal);

    /// <summary>Returns the shared state for a keyspace, which need not exist yet.</summary>
    public TableKeyspace KeyspaceOf(string name) => _keyspaces.GetOrAdd(name, Open, options);

    /// <inheritdoc cref="IShardDoor.AnswerAsync"/>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        if (question.Span is not [RoutedNodeClient.Propose, _, ..]) { return new(RequestOutcome.NoShard, default); }
        ProposeResult result = await options.Node.ProposeAsync(shard, question[1..], stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply);
    }

    /// <summary>Lists the background tasks, which run until the token is cancelled.</summary>
    public IEnumerable<(string Name, Func<Task> Run)> Tasks(CancellationToken stop) =>
    [
    ];

    private static TableKeyspace Open(string name, TableOptions from) => new(from.Node, name, from.Scheduler)
    {
        SlowRequests = from.Slow,
        Audit = from.Audit,
        Memory = from.Memory,
        AllowedHosts = from.AllowedHosts,
        PortDefaults = from.PortDefaults,
    };
}
