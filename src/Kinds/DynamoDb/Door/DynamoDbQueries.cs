using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Door.Expiry;
using Quorate.DynamoDb.Door.Shards;
using Quorate.DynamoDb.Door.Sites;
using Quorate.DynamoDb.Door.Storage;

namespace Quorate.DynamoDb.Door;

/// <summary>What the door answers for other members.</summary>
internal static class DynamoDbQueries
{
    public static readonly QueryTable<Context> Table = NewTable();

    /// <inheritdoc cref="IShardDoor.AnswerAsync"/>
    public static async ValueTask<ShardAnswer> AnswerAsync(
        TableKeyspace keyspace, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        using var memory = new ForwardedRead(keyspace, stop);
        var context = new Context(keyspace, keyspace.Node.Keyspaces.Find(shard)?.SiteOf(shard) is not null, memory);
        return memory.Answer(
            await keyspace.ShardClient.AnswerAsync(Table, context, shard, question, stop).ConfigureAwait(false));
    }

    private static QueryTable<Context> NewTable()
    {
        QueryTable<Context> table = new QueryTable<Context>()
            .AddCommands(static (_, command) => command.Span[0] > 1)
            .AddRaw(ReadQuery.Code, static (at, body) => ReadQuery.Decode(at.Keyspace, body.Span, at.Memory))
            .Add(FlushQuery.Code, static (at, ref from) => new FlushQuery(at.Keyspace.Indexes, from.U8()))
            .Add(ClockQuery.Code, static (at, ref _) => new ClockQuery(at.Keyspace.Scheduler));
        foreach (SiteQuestion kind in Enum.GetValues<SiteQuestion>())
        {
            table.AddRaw(
                (byte)kind, (at, body) => at.IsSite ? new SiteQuery(at.Keyspace.Sites, kind, body, at.Memory) : null);
        }

        return table;
    }

    internal sealed record Context(TableKeyspace Keyspace, bool IsSite, ForwardedRead Memory);
}
