using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests;

public sealed class MachineFormatTests
{
    private static readonly Item Key = ItemOf("a\0", -15);

    private readonly TableHarness _shard = new();

    // Logs and stores outlive releases. After a release, a change of this digest needs a feature level.
    [Fact]
    public void Commands_replies_and_rows_keep_their_bytes()
    {
        _shard.Level = FeatureLevel.ProportionalWork - 1;
        string[] log = [.. Script().Select(command => Convert.ToHexString([.. command, .. _shard.Apply(command)]))];
        byte[] digest = SHA256.HashData(Encoding.ASCII.GetBytes(string.Join('\n', log.Concat(_shard.HexRows()))));
        Assert.Equal("3A579B13797B7EE2", Convert.ToHexString(digest, 0, 8));
    }

    [Fact]
    public void No_damaged_command_throws_or_leaves_a_row_that_a_restore_refuses()
    {
        foreach (byte[] command in Script())
        {
            for (int cut = 0; cut < command.Length; cut++) { Assert.Null(TableCommand.Decode(command.AsSpan(0, cut))); }
            foreach (byte[] damaged in Damage(command))
            {
                var copy = new TableHarness(store: _shard.Store.Clone());
                copy.Apply(damaged);
                copy.Step();
                Assert.All(copy.Store.Records, static row => Assert.True(IsWellFormed(row.Key, row.Value)));
            }

            Assert.Equal(ReplyStatus.Ok, TableReply.Decode(_shard.Apply(command)).Status);
        }
    }

    [Fact]
    public void No_damaged_read_throws()
    {
        TableDefinition table = _shard.Create(Plain with { Indexes = [Local] });
        Item item = Key.With("n", N(1));
        _shard.Put(table, item);
        TableRead[] reads =
        [
            new GetItems([table.RowOf(Key)]), new MeasureTable(table.Id),
            new ScanPage(table.Id) { StartKey = Key, Filter = Condition.Exists("x") }, new ScanPage(table.Id, 2, 3, 9),
            new QueryPage(table.Id, new(Key["p"]!, new(SortOperator.Between, N(0), N(2))), IsBackward: true)
            {
                IndexId = table.Indexes[0].Id,
                StartKey = item,
            },
        ];
        foreach (TableRead read in reads)
        {
            ReplyStatus?[] ends =
                [.. Damage(read.ToBytes()).Select(one => TableRead.Decode(one)?.Run(_shard.Store).Status)];
            Assert.Contains(ReplyStatus.Ok, ends);
            Assert.Contains(null, ends);
        }
    }

    [Fact]
    public void A_restore_refuses_rows_that_are_cut()
    {
        foreach (byte[] command in Script())
        {
            _shard.Apply(command);
            Assert.All(
                _shard.Store.Records.Where(static row => row.Value.Length > 0),
                static row => Assert.False(IsWellFormed(row.Key, row.Value[..^1])));
        }
    }

    private static bool IsWellFormed(byte[] key, byte[] value) => DynamoDbKind.Machine.Dumps.IsWellFormed(key, value);

    // Replaces each byte with its neighbours, with extremes, and with the largest varints.
    private static IEnumerable<byte[]> Damage(byte[] bytes) => Enumerable.Range(0, bytes.Length).SelectMany(at =>
        new ulong[] { 0, 2, 127, bytes[at] ^ 1UL, bytes[at] + 1UL, int.MaxValue, 1UL << 60, ulong.MaxValue }.Select(
            value => (byte[])[.. bytes[..at], .. Fields.Encode(to => to.VarUInt(value)), .. bytes[(at + 1)..]]));

    // Each command must be applied before the next one is taken.
    private IEnumerable<byte[]> Script()
    {
        TableDefinition first = Plain with { Seed = 7, Indexes = [Local], Stream = new(StreamViewType.NewImage) };
        yield return new CreateTable(first with { Tags = [new("k", "v")], Throughput = new(1, 2) }, true).ToBytes();
        yield return new ActivateTable(Table().Id, Table().Version, IsFilled: true).ToBytes();
        var put = new ItemWrite(Table().Id, WriteAction.Put, Key.With("n", N(1)).With("g", S("x")));
        var delete = new ItemWrite(put.TableId, WriteAction.Delete, ItemOf("b", 0));
        yield return new WriteBatch([put, delete]).ToBytes();
        TableDefinition second = Table() with { Indexes = [Table().Indexes[0], Global], Expiry = new("n") };
        yield return new UpdateTable(second).ToBytes();
        var update = new ItemWrite(put.TableId, WriteAction.Update, Key)
        {
            Update = new([UpdateAction.Add("n", N(1))]),
            Condition = Condition.Exists("g"),
            Returns = ReturnValues.UpdatedNew,
        };
        yield return new WriteItem(update, Invocation.Of("ann", "id", [1])).ToBytes();
        yield return new WriteItem(delete).ToBytes();
        yield return new DeleteTable(put.TableId).ToBytes();

        TableDefinition Table() => TableQueries.Find(_shard.Store, Plain.Name)!;
    }
}
