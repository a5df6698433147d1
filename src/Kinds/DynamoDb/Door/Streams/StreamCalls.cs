using System.Text.Json;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Api.Tables;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Streams;

/// <summary>The calls that list streams and their shards.</summary>
internal static class StreamCalls
{
    private const int MaxListed = 100;

    /// <summary>Serves ListStreams. The newest stream of a table comes first.</summary>
    public static async ValueTask ListAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string? name = request.Has("TableName") ? request.TableName() : null;
        string? start = request.StreamArn("ExclusiveStartStreamArn");
        int limit = request.Limit(MaxListed);
        request.Check();
        (string? Table, string? Label) after = default;
        if (start is not null) { after = TableStream.ParseArn(start); }
        if (name is not null) { call.RequireSee(name); }
        TableDefinition[] found =
        [
            .. (await WithStreamsAsync(call, name)).Where(table => call.MaySee(table.Name) && (table.Name == after.Table
                    ? string.CompareOrdinal(StreamNames.LabelOf(table.Stream!), after.Label) < 0
                    : string.CompareOrdinal(table.Name, after.Table) > 0))
                .OrderBy(static table => table.Name, StringComparer.Ordinal)
                .ThenByDescending(static table => table.Stream!.Created),
        ];

        call.Json.WriteStartArray("Streams");
        foreach (TableDefinition table in found.Take(limit))
        {
            call.Json.WriteStartObject();
            WriteNames(call, table);
            call.Json.WriteEndObject();
        }

        call.Json.WriteEndArray();
        if (found.Length > limit)
        {
            call.Json.WriteString("LastEvaluatedStreamArn", StreamNames.ArnOf(call.Region, found[limit - 1]));
        }
    }

    /// <summary>Serves DescribeStream.</summary>
    public static async ValueTask DescribeAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string? arn = request.Require("StreamArn").StreamArn("StreamArn");
        string? after = request.ShardId("ExclusiveStartShardId");
        int limit = request.Limit(MaxListed);
        Parameters? filter = request.Object("ShardFilter")?.Require("Type", "ShardId");
        filter?.Choice("Type", "CHILD_SHARDS");
        string? parent = filter?.ShardId("ShardId");
        request.Check();
        TableStream stream = await TableStream.OpenAsync(call, arn!);
        (long Origin, StreamPage? Page)[] heads = await stream.ReadHeadsAsync();

        // A site's own stream from before an upgrade is closed, and the shared stream continues it.
        long? former = heads is [var own, (SharedStream.Origin, _)] ? own.Origin : null;
        List<bool?> enabled = [.. heads.Where(head => head.Origin != former).Select(head => head.Page?.IsEnabled)];

        // A consumer lists only what follows its last id, so the first shards must appear together.
        Shard[] shards = enabled.Contains(null) ? [] :
        [
            .. ShardsOf(stream.Definition, heads, former)
                .Where(shard => after is null || shard.Id.Follows(after))
                .Where(shard => parent is null || shard.Parent == parent)
                .OrderBy(static shard => (shard.Id.Generation, shard.Id.Origin)),
        ];

        Utf8JsonWriter json = call.Json;
        json.WriteStartObject("StreamDescription");
        WriteNames(call, stream.Table);
        json.WriteString("StreamStatus", StatusOf(stream.Definition, enabled));
        json.WriteString("StreamViewType", StreamNames.ViewTypeOf(stream.Definition));
        json.WriteNumber("CreationRequestDateTime", stream.Definition.Created / 1000m);
        TableDescription.WriteKey(json, stream.Table.Key);
        json.WriteStartArray("Shards");
        foreach (Shard shard in shards.Take(limit)) { shard.Write(json); }
        json.WriteEndArray();
        if (shards.Length > limit) { json.WriteString("LastEvaluatedShardId", shards[limit - 1].Id.ToString()); }
        json.WriteEndObject();
    }

    // Returns a definition for each stream of one table, or of all. A deleted table may still have streams.
    private static async Task<IEnumerable<TableDefinition>> WithStreamsAsync(TableCall call, string? name)
    {
        IReadOnlyList<TableDefinition> tables = name is null ? await call.Keyspace.Store.ListTablesAsync(call)
            : await call.Keyspace.Store.FindTableAsync(call, name, isFresh: true) is { } found ? [found]
            : [];
        ILookup<string, TableDefinition> retired = call.Keyspace.Tables.RetiredStreams();
        if (name is not null && tables.Count == 0 && !retired.Contains(name)) { throw Definitions.Missing(name); }
        return tables.Where(static table => table.Stream is not null)
            .Concat(name is null ? retired.SelectMany(static streams => streams) : retired[name])
            .DistinctBy(static table => table.Stream!.Id);
    }

    private static string StatusOf(StreamDefinition stream, List<bool?> enabledAtOrigins) =>
        enabledAtOrigins.TrueForAll(static isEnabled => isEnabled == false) ? "DISABLED"
        : !stream.IsEnabled || enabledAtOrigins.Contains(false) ? "DISABLING"
        : enabledAtOrigins.Contains(null) ? "ENABLING"
        : "ENABLED";

    private static IEnumerable<Shard> ShardsOf(
        StreamDefinition stream, (long Origin, StreamPage? Page)[] heads, long? former)
    {
        foreach ((long origin, StreamPage? page) in heads)
        {
            StreamShardId? previous = null;
            foreach (StreamSegment segment in page?.Head.Segments ?? [])
            {
                var id = StreamShardId.Of(stream, segment.Generation, origin);
                yield return new(
                    id, (previous ?? ParentOf(segment, origin))?.ToString(), id.SequenceOf(segment.Start),
                    page!.IsClosed(segment) ? id.SequenceOf(segment.Last) : null);
                previous = id;
            }
        }

        // The first segment of a shard continues the one that its split has closed.
        StreamShardId? ParentOf(StreamSegment first, long origin)
        {
            if (first.Generation == 0)
            {
                return former is { } site && site != origin ? StreamShardId.Of(stream, 0, site) : null;
            }

            StreamSegment? closed = Array.Find(heads, head => head.Origin == first.ParentSlot).Page?.Head.Segments
                .LastOrDefault(one => one.Generation < first.Generation);
            return closed is null ? null : StreamShardId.Of(stream, closed.Generation, first.ParentSlot);
        }
    }

    private static void WriteNames(TableCall call, TableDefinition table)
    {
        call.Json.WriteString("StreamArn", StreamNames.ArnOf(call.Region, table));
        call.Json.WriteString("StreamLabel", StreamNames.LabelOf(table.Stream!));
        call.Json.WriteString("TableName", table.Name);
    }

    private sealed record Shard(StreamShardId Id, string? Parent, string Start, string? End)
    {
        public void Write(Utf8JsonWriter json)
        {
            json.WriteStartObject();
            json.WriteString("ShardId", Id.ToString());
            if (Parent is not null) { json.WriteString("ParentShardId", Parent); }
            json.WriteStartObject("SequenceNumberRange");
            json.WriteString("StartingSequenceNumber", Start);
            if (End is not null) { json.WriteString("EndingSequenceNumber", End); }
            json.WriteEndObject();
            json.WriteEndObject();
        }
    }
}
