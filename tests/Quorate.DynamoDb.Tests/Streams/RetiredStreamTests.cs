using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Tests.Shards;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Streams;

/// <summary>The streams that were disabled or replaced, or whose table was deleted.</summary>
public sealed class RetiredStreamTests
{
    private static TableDefinition Streamed => Plain with { Stream = new(StreamViewType.KeysOnly) };

    [Theory]
    [InlineData(FeatureLevel.TableSettings, true, 1)]
    [InlineData(FeatureLevel.TableSettings, false, 1)]
    [InlineData(FeatureLevel.TableSettings - 1, true, 0)]
    [InlineData(FeatureLevel.TableSettings - 1, false, 0)]
    public void Records_outlive_their_table_and_a_new_stream_from_their_level_on(int level, bool deletes, int kept)
    {
        var shard = new TableHarness { Level = level };
        TableDefinition table = shard.Create(Streamed);
        shard.Put(table, ItemOf("a", 0));
        shard.Ok(deletes ? new DeleteTable(table.Id) : new UpdateTable(table with { Stream = Streamed.Stream }));
        shard.Store.CompactAll();

        Assert.Equal((kept, kept), (RecordsIn(shard, table), shard.Count(RowKind.StreamRecord)));
        Assert.Equal(deletes ? 0 : 1, shard.Count(RowKind.TableName));
        Assert.Equal(
            kept, shard.Store.Records.Count(row => DynamoDbKind.Machine.Dumps.LevelOf(row.Key, row.Value) == level));
    }

    [Fact]
    public void Every_shard_keeps_the_records_through_a_split_until_the_stream_is_deleted()
    {
        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(Streamed);
        for (int i = 0; i < 20; i++) { shards.Put(table, ItemOf($"k{i}", 0)); }
        shards.Change(new UpdateTable(table with { Stream = table.Stream! with { IsEnabled = false } }, true));
        shards.Split(shards.All[1]);
        shards.All.ForEach(static shard => shard.Store.CompactAll());
        Assert.Equal(20, shards.All.Sum(shard => RecordsIn(shard, table)));

        shards.Change(new DeleteTable(table.Stream.Id));
        Assert.All(shards.All, shard =>
        {
            shard.Store.CompactAll();
            Assert.Equal(0, shard.Count(RowKind.StreamRecord));
            Assert.Null(Assert.Single(TableQueries.All(shard.Store)).Stream);
        });
    }

    [Fact]
    public void A_late_copy_of_the_catalogue_does_not_delete_a_retired_stream()
    {
        var shards = new ShardedTables(2);
        (TableHarness first, TableHarness other) = (shards.All[0], shards.All[1]);
        TableDefinition table = shards.Create(Streamed);
        other.Put(table, ItemOf(ShardedTables.KeyIn(table, ShardedTables.SlotsOf(other)), 0));
        TableDefinition changed = first.Ok(new UpdateTable(table with { Tags = [new("k", "v")] })).Table!;
        CopyCatalogue late = ShardedTables.NextCopy(first, other);
        first.Ok(new UpdateTable(changed with { Stream = Streamed.Stream }));

        other.Ok(ShardedTables.NextCopy(first, other) with { Revision = 0, All = [] });
        other.Ok(late);
        other.Store.CompactAll();
        Assert.Equal(1, RecordsIn(other, table));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Retired_streams_count_toward_their_own_limit_and_not_as_tables()
    {
        var shard = new TableHarness();
        List<StreamDefinition> streams = [];
        for (int i = 0; i < Retirement.MaxStreams + 3; i++)
        {
            if (i == Retirement.MaxStreams + 2) { shard.Restart(); }
            TableDefinition table = shard.Create(Streamed);
            shard.Ok(new DeleteTable(table.Id));
            streams.Add(table.Stream!);
        }

        Assert.Equal(
            streams.Skip(3).Select(static stream => stream.Id),
            TableQueries.Retired(shard.Store).Select(static retired => retired.Id));
        Assert.Distinct(streams.Select(static stream => stream.Created));
        Assert.Empty(TableQueries.Names(shard.Store));
    }

    private static int RecordsIn(TableHarness shard, TableDefinition table)
    {
        ReadResult read = shard.Read(new ReadStream(table.Id, table.Stream!.Id, Limit: 100));
        return read.Status == ReplyStatus.Ok ? StreamPage.Decode(read.Payload.Span).Records.Length : 0;
    }
}
