using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Streams;

public sealed class JournalTests
{
    private const long Day = 24 * 60 * 60 * 1000;

    private readonly TableHarness _shard = new();

    [Theory]
    [InlineData(StreamViewType.KeysOnly, "Insert >, Modify >, Remove >")]
    [InlineData(StreamViewType.NewImage, "Insert >1, Modify >2, Remove >")]
    [InlineData(StreamViewType.OldImage, "Insert >, Modify 1>, Remove 2>")]
    [InlineData(StreamViewType.NewAndOldImages, "Insert >1, Modify 1>2, Remove 2>")]
    public void Each_change_has_one_record_with_the_chosen_images(StreamViewType view, string expected)
    {
        TableDefinition table = _shard.Create(Plain with { Stream = new(view) });
        Item key = ItemOf("a", 0);
        foreach (long value in (long[])[1, 1, 2]) { _shard.Put(table, key.With("v", N(value))); }
        _shard.Restart();
        for (int i = 0; i < 2; i++) { _shard.Ok(new WriteItem(new(table.Id, WriteAction.Delete, key))); }

        Assert.Equal(expected, string.Join(", ", Read(table).Records.Select(static record =>
            $"{record.Event} {record.Old?["v"]!.AsNumber()}>{record.New?["v"]!.AsNumber()}")));
        Assert.All(Read(table).Records, record => Assert.Equal(key, record.Key));
    }

    [Fact]
    public void Writes_trim_records_after_a_day_of_the_shards_clock_even_if_the_stream_is_disabled()
    {
        TableDefinition table = _shard.Create(Plain with { Stream = new(StreamViewType.KeysOnly) });
        for (int i = 0; i < 10; i++) { _shard.Put(table, ItemOf("old", i)); }
        _shard.Wall += 100 * Day;
        _shard.Clock += Day - 1;
        _shard.Put(table, ItemOf("young", 0));
        Assert.Equal(11, Read(table).Records.Length);

        _shard.Ok(new UpdateTable(table with { Stream = table.Stream! with { IsEnabled = false } }));
        _shard.Clock++;
        for (int i = 0; i < 3; i++) { _shard.Put(table, ItemOf("unrecorded", i)); }
        Assert.Equal(ItemOf("young", 0), Assert.Single(Read(table).Records).Key);
        Assert.Equal((10, 1), (Read(table).Head.Trimmed, _shard.Count(RowKind.StreamRecord)));
    }

    [Fact]
    public void A_page_ends_before_a_megabyte()
    {
        TableDefinition table = _shard.Create(Plain with { Stream = new(StreamViewType.NewImage) });
        for (int i = 0; i < 3; i++) { _shard.Put(table, ItemOf("a", i, ("v", S(new('x', 400_000))))); }
        Assert.Equal(2, Read(table).Records.Length);
        Assert.Equal(ItemOf("a", 2), Assert.Single(Read(table, after: 2).Records).Key);
    }

    private StreamPage Read(TableDefinition table, long after = 0) =>
        StreamPage.Decode(_shard.Read(new ReadStream(table.Id, table.Stream!.Id, 0, after, 100)).Payload.Span);
}
