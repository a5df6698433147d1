using Quorate.Core;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Api.Tables;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Streams;

/// <summary>Reads the stream that a request names from the shards or sites that have it.</summary>
internal sealed class TableStream(TableCall call, TableDefinition table)
{
    private Keyspace _map = call.Keyspace.Require();

    public TableDefinition Table => table;

    public StreamDefinition Definition => table.Stream!;

    /// <summary>Splits a stream's ARN, or throws.</summary>
    public static (string Table, string Label) ParseArn(string arn) =>
        Arn.PathOf(arn) is [{ Length: > 0 } name, "stream", var label]
            ? (name, label)
            : throw DynamoDbException.Validation("Invalid StreamArn");

    /// <summary>Checks the caller's rights, and finds the stream.</summary>
    public static async ValueTask<TableStream> OpenAsync(TableCall call, string arn)
    {
        (string name, string label) = ParseArn(arn);
        call.RequireRead(name);
        return Retired()
            ?? Matching(await call.Keyspace.Store.FindTableAsync(call, name))
            ?? Matching(await call.Keyspace.Store.FindTableAsync(call, name, isFresh: true))
            ?? Retired()
            ?? throw DynamoDbException.NotFound($"Requested resource not found: Stream: {arn} not found");

        TableStream? Retired() =>
            call.Keyspace.Tables.RetiredStreams()[name].Select(Matching).FirstOrDefault(static one => one is not null);

        TableStream? Matching(TableDefinition? found) =>
            found?.Stream is { } stream && StreamNames.LabelOf(stream) == label ? new(call, found) : null;
    }

    public static DynamoDbException NoSuchShard() =>
        DynamoDbException.NotFound("Requested resource not found: Shard does not exist");

    /// <summary>Reads the stream's state at every origin. A page is null where the stream has not begun.</summary>
    public async Task<(long Origin, StreamPage? Page)[]> ReadHeadsAsync()
    {
        if (!SharedStream.IsUsedBy(call.Keyspace, _map)) { return await ReadOwnHeadsAsync(); }
        StreamProbe probe = await SharedStream.ProbeAsync(call, table);
        StreamPage? page = probe.HasBegun ? await TryReadAsync(new(0, SharedStream.Origin), after: 0, limit: 0) : null;
        return [.. probe.HasOwnRecords ? await ReadOwnHeadsAsync() : [], (SharedStream.Origin, page)];
    }

    /// <summary>Reads one shard of the stream.</summary>
    public async ValueTask<(StreamPage, StreamSegment)> ReadAsync(StreamShardId id, long after = 0, int limit = 0)
    {
        using var retry = new ShardRetry(call);
        while (true)
        {
            StreamPage page = await TryReadAsync(id, after, limit) ?? throw Refusals.Of(ReplyStatus.CatalogueBehind);
            if (_map.HasSites || page.Slots.First == id.Origin)
            {
                return (page, page.Head.SegmentOf(id.GenerationIn(Definition)) ?? throw NoSuchShard());
            }

            // Another member may have named a new shard that is not in this member's map yet.
            if (id.Origin <= page.Slots.Last || page.Slots == default) { throw NoSuchShard(); }
            await AwaitMapAsync(retry);
        }
    }

    private async Task<(long Origin, StreamPage? Page)[]> ReadOwnHeadsAsync()
    {
        using var retry = new ShardRetry(call);
        while (true)
        {
            (long Origin, StreamPage? Page)[] heads = await Task.WhenAll(
                Origins().Select(async origin => (origin, await TryReadAsync(new(0, origin), after: 0, limit: 0))));

            // Until the map has both halves of a split, a consumer would find only one child of the closed shard.
            bool isComplete = _map.HasSites || heads.All(head =>
                head.Page is null || head.Page.Slots == _map.SlotsOf(_map.ShardOf((int)head.Origin)));
            if (isComplete) { return heads; }
            await AwaitMapAsync(retry);
        }
    }

    private async Task AwaitMapAsync(ShardRetry retry)
    {
        for (Keyspace old = _map; ReferenceEquals(_map, old);)
        {
            if (!await retry.PauseAsync(old.Shard, ReplyStatus.Moved)) { throw Refusals.Of(ReplyStatus.Moved); }
            _map = call.Keyspace.Node.Keyspaces.Find(old.Shard) ?? throw DynamoDbException.Of(RequestOutcome.NoShard);
        }
    }

    // Every site has all items, so a consumer must read only one site, and always the same.
    private IEnumerable<long> Origins()
    {
        if (!_map.HasSites) { return _map.Shards.Select(shard => (long)_map.SlotsOf(shard).First); }
        string region = call.Keyspace.Node.Zone.Split('/')[0];
        KeyspaceSite? local = _map.Sites.FirstOrDefault(site => _map.HasRegions && site.Region == region);
        return [(long)(local ?? _map.Sites[0]).Shard.Value];
    }

    private async ValueTask<StreamPage?> TryReadAsync(StreamShardId id, long after, int limit)
    {
        // The sites may still deliver records after the stream was disabled.
        bool isShared = _map.HasSites && id.Origin == SharedStream.Origin;
        bool isOpen = isShared && (Definition.IsEnabled || (await SharedStream.ProbeAsync(call, table)).IsOpen);
        ShardId? shard = isShared ? _map.Shard
            : _map.HasSites ? _map.SiteOf(new((ulong)id.Origin))?.Shard
            : id.Origin < SlotRange.Count ? _map.ShardOf((int)id.Origin)
            : null;
        ReadResult result = await call.Keyspace.Shards.ReadAsync(
            shard ?? throw NoSuchShard(),
            new ReadStream(table.Id, Definition.Id, id.GenerationIn(Definition), after, limit),
            ReadLevel.Linearizable, call);
        if (result.Status == ReplyStatus.CatalogueBehind) { return null; }
        var page = StreamPage.Decode(result.Checked().Payload.Span);
        return isOpen ? page with { IsEnabled = true } : page;
    }
}
