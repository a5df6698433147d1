using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Fixtures;
using Xunit;
using static Quorate.DynamoDb.Tests.Shards.ShardedTables;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Shards;

/// <summary>The copies of the catalogue in the shards.</summary>
public sealed class CatalogueCopyTests
{
    private readonly TableHarness _first = new(SlotRange.Part(0, 2));
    private readonly TableHarness _other = new(SlotRange.Part(1, 2));

    [Fact]
    public void A_late_copy_does_not_revive_a_deleted_table()
    {
        TableDefinition table = _first.Create(Plain);
        var put = new WriteItem(new(table.Id, WriteAction.Put, ItemOf(KeyIn(table, SlotRange.Part(1, 2)), 1)));
        CopyCatalogue late = NextCopy(_first, _other);
        _other.Ignores(put, ReplyStatus.CatalogueBehind);
        _other.Ok(late);
        _other.Ok(put);
        _first.Ignores(put, ReplyStatus.Moved);

        _first.Ok(new DeleteTable(table.Id));
        _other.Ok(NextCopy(_first, _other));

        _other.Ignores(late, ReplyStatus.Stale);
        _other.Ignores(put, ReplyStatus.NoSuchTable);
    }

    [Fact]
    public void An_outdated_sender_cannot_complete_a_large_copy()
    {
        TableDefinition table = _first.Create(Plain);
        _other.Ok(NextCopy(_first, _other));
        long revision = ProgressOf(_other).Head.Revision;
        table = _first.Ok(new UpdateTable(table with { IsProtected = true })).Table!;
        Tag[] tags = [.. Enumerable.Range(0, 50).Select(static i => new Tag($"{i}", new('x', 1000)))];
        for (int i = 0; i < 15; i++) { _first.Create(Plain with { Name = $"t{i}", Tags = [.. tags] }); }
        var outdated = new TableHarness(SlotsOf(_first), _first.Store.Clone());
        _first.Ok(new UpdateTable(table));

        _other.Ok(NextCopy(_first, _other));
        _other.Do(NextCopy(outdated, _other));
        Assert.Equal(revision, ProgressOf(_other).Head.Revision);

        _other.Ok(NextCopy(_first, _other));
        Assert.Equal(ProgressOf(_first).Head.Revision, ProgressOf(_other).Head.Revision);
        Assert.Equal(
            CopyCatalogue.Collect(_first.Store, 0).ToBytes(), CopyCatalogue.Collect(_other.Store, 0).ToBytes());
    }
}
