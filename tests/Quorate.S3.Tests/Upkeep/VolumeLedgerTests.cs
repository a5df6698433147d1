using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;
using Xunit;
using static Quorate.Fixtures.LedgerHarness;

namespace Quorate.S3.Tests.Upkeep;

public class VolumeLedgerTests
{
    private static readonly ChunkShape Whole = new(1001, 0xC0FFEE);
    private static readonly ChunkShape Coded = new(1001, 0xC0FFEE, new(2, 1), [7, 8, 9]);

    private static readonly ReadOnlyMemory<byte>[] Script =
    [
        Add(1, "12"), Add(2, "123", "012"), Has(3, 1), LedgerCommands.Lost(new(1), [Id(2)]),
        LedgerCommands.RaiseEpoch(0, TimeSpan.Zero), LedgerCommands.Adopt(Id(3), Whole, new(new(2), 1)),
        LedgerCommands.Drop([Id(1)]),
    ];

    private readonly LedgerHarness _ledger = new();

    [Theory]
    [InlineData("12", null, LedgerStatus.Done)]
    [InlineData("1", null, LedgerStatus.TooFewReceipts)]
    [InlineData("11", null, LedgerStatus.TooFewReceipts)]
    [InlineData("145", null, LedgerStatus.TooFewReceipts)]
    [InlineData("123", "201", LedgerStatus.Done)]
    [InlineData("12", "01", LedgerStatus.TooFewReceipts)]
    [InlineData("123", "011", LedgerStatus.TooFewReceipts)]
    [InlineData("122", "012", LedgerStatus.TooFewReceipts)]
    [InlineData("124", "012", LedgerStatus.TooFewReceipts)]
    [InlineData("123", "013", LedgerStatus.Malformed)]
    public void Add_needs_a_majority_of_voters_or_all_fragments(string replicas, string? fragments, LedgerStatus status)
    {
        Assert.Equal(status, _ledger.Apply(Add(1, replicas, fragments)));
        Assert.Equal(status == LedgerStatus.Done ? 1 : 0, _ledger.Head.Chunks);
    }

    [Fact]
    public void A_dropped_chunk_never_returns_and_its_tombstone_goes_when_receipts_are_too_old()
    {
        _ledger.Apply(LedgerCommands.Drop([Id(1)]));
        foreach (LedgerStatus refusal in new[] { LedgerStatus.Dropped, LedgerStatus.Dropped, LedgerStatus.TooOld })
        {
            Assert.Equal(refusal, _ledger.Apply(Add(1, "123")));
            Assert.Equal(refusal, _ledger.Apply(LedgerCommands.Adopt(Id(1), Whole, new(new(1), 0))));
            _ledger.Apply(Has(1, 1));
            Assert.Equal(0, _ledger.Head.Chunks);
            Assert.Equal(
                refusal == LedgerStatus.Dropped, _ledger.Store.Records.Any(row => row.Key[0] == LedgerKeys.Tombstones));
            _ledger.RaiseEpoch();
        }
    }

    [Fact]
    public void An_epoch_ends_once_and_not_early()
    {
        ReadOnlyMemory<byte> raise = LedgerCommands.RaiseEpoch(0, TimeSpan.FromSeconds(1));
        foreach ((long clock, uint epoch) in new[] { (999L, 0u), (1000L, 1u), (9000L, 1u) })
        {
            _ledger.Clock = clock;
            _ledger.Apply(raise);
            Assert.Equal(epoch, _ledger.Head.Epoch);
        }
    }

    [Theory]
    [InlineData(2, 0u, ChunkFate.Garbage, false, true)]
    [InlineData(0, null, ChunkFate.Garbage, false, true)]
    [InlineData(1, 0u, ChunkFate.Garbage, false, false)]
    [InlineData(2, 0u, ChunkFate.Garbage, true, false)]
    [InlineData(2, 0u, ChunkFate.Listed, false, false)]
    [InlineData(2, null, ChunkFate.Undecided, false, false)]
    public void A_stray_goes_only_if_ledger_and_index_agree(int epoch, uint? file, ChunkFate fate, bool row, bool goes)
    {
        if (row) { _ledger.Apply(Add(1, "12")); }
        for (int i = 0; i < epoch; i++) { _ledger.RaiseEpoch(); }
        Assert.Equal(goes, DeletionRules.MayUnlinkStray(_ledger.Store, Id(1), file, fate));
    }

    [Fact]
    public void A_leaving_replica_stays_until_a_majority_and_all_heard_voters_have_its_chunks()
    {
        _ledger.Apply(Add(1, "13"));
        _ledger.Voters = Replicas("124");
        Assert.False(CanSpare(3, heard: "1"));
        _ledger.Apply(Has(4, 1));
        Assert.False(CanSpare(3, heard: "124"));
        Assert.True(CanSpare(3, heard: "14"));
        _ledger.Apply(Has(2, 1));
        Assert.True(CanSpare(3, heard: "124"));
        Assert.Null(LedgerQueries.Find(_ledger.Store, Id(1))!.Set.FragmentOf(new(3)));
    }

    [Fact]
    public void A_leaving_replica_stays_until_a_voter_has_its_fragment()
    {
        _ledger.Apply(Add(1, "123", "012"));
        _ledger.Apply(LedgerCommands.Lost(new(1), [Id(1)]));
        _ledger.Voters = Replicas("124");
        Assert.Equal(2, LedgerQueries.Find(_ledger.Store, Id(1))!.Set.AssignmentOf(new(4), _ledger.Voters));
        _ledger.Apply(Has(4, 1, fragment: 0));
        Assert.False(CanSpare(3, heard: "24"));
        _ledger.Apply(Has(4, 1, fragment: 2));
        Assert.True(CanSpare(3, heard: "24"));
    }

    [Fact]
    public void Repairers_that_each_act_once_in_any_order_end_with_distinct_fragments()
    {
        var random = new Prng(1);
        ImmutableArray<ReplicaId> voters = Replicas("234678");
        for (int round = 0; round < 500; round++)
        {
            IEnumerable<ReplicaId> holders = Replicas("12345678").Where(_ => random.Chance(2, 3));
            var set = new HolderSet(new(4, 2), [.. holders.Select(one => new Holder(one, random.Below(6)))]);
            List<HolderSet> views = [set];
            foreach (ReplicaId voter in voters.OrderBy(_ => random.Next()))
            {
                if (views[random.Below(views.Count)].AssignmentOf(voter, voters) is not { } fragment) { continue; }
                IEnumerable<Holder> after = set.Holders.Where(one => one.Replica != voter).Append(new(voter, fragment));
                views.Add(set = set with { Holders = [.. after.OrderBy(static one => one.Replica)] });
            }

            Assert.True(set.IsComplete(voters), $"round {round}");
        }
    }

    [Fact]
    public void The_ledger_lists_its_changes_until_they_are_too_many()
    {
        List<ChunkId> ids = [.. Enumerable.Range(0, LedgerQueries.KeptChanges + 1).Select(static i => Id(i % 7))];
        foreach (ChunkId[] batch in ids.Chunk(LedgerCommands.MaxBatch)) { _ledger.Apply(LedgerCommands.Drop(batch)); }
        Assert.Null(LedgerQueries.ChangedSince(_ledger.Store, 0));
        Assert.Equal(ids[1..], LedgerQueries.ChangedSince(_ledger.Store, 1));
        Assert.Null(LedgerQueries.ChangedSince(_ledger.Store, ids.Count + 1));
    }

    [Fact]
    public void Totals_and_counts_match_the_rows_after_random_and_damaged_commands()
    {
        var random = new Prng(2);
        for (int round = 0; round < 200; round++)
        {
            var ledger = new LedgerHarness();
            for (int step = 0; step < 25; step++)
            {
                byte[] command = Script[random.Below(Script.Length)].ToArray();
                if (random.Chance(1, 2)) { command[1 + random.Below(command.Length - 1)] = (byte)random.Below(256); }
                if (random.Chance(1, 5)) { ledger.Open(ledger.Store); }
                ledger.Apply(command);
            }

            LedgerRow[] rows = [.. LedgerQueries.Rows(ledger.Store)];
            Assert.Equal(rows.Length, ledger.Machine.ChunkCount);
            Assert.Equal(rows.Sum(static row => (long)row.Shape.Length), ledger.Machine.ContentBytes);
            Assert.Equal(rows.Sum(static row => (long)row.Shape.StoredBytes), ledger.Machine.ReplicaBytes);
            Assert.Equal(
                rows.CountBy(static row => Name(row.Set)).ToDictionary(),
                LedgerQueries.Sets(ledger.Store).ToDictionary(one => Name(one.Set), one => (int)one.Chunks));
        }

        static string Name(HolderSet set) => $"{set.Erasure} {string.Join(' ', set.Holders)}";
    }

    [Fact]
    public void A_command_that_is_cut_or_extended_changes_nothing()
    {
        foreach (ReadOnlyMemory<byte> command in Script)
        {
            string[] before = _ledger.HexRows;
            Assert.All(
                Enumerable.Range(0, command.Length).Select(end => command[..end]).Append((byte[])[.. command.Span, 0]),
                bad => Assert.Equal(LedgerStatus.Malformed, _ledger.Apply(bad)));
            Assert.Equal(before, _ledger.HexRows);
            _ledger.Apply(command);
        }
    }

    [Fact]
    public void Commands_and_rows_keep_their_bytes()
    {
        Assert.All(Script, command => Assert.Equal(LedgerStatus.Done, _ledger.Apply(command)));
        Assert.Equal("10 01000000000C04A41FBC17", _ledger.HexRows[0]);
        string all = string.Join('\n', Script.Select(one => Convert.ToHexString(one.Span)).Concat(_ledger.HexRows));
        Assert.Equal("3EAD099B2807C826", Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(all)), 0, 8));
    }

    private static ChunkId Id(int number) => new(new(1, 2, 3, 4), (uint)number);

    private static ReadOnlyMemory<byte> Add(int chunk, string replicas, string? fragments = null) => LedgerCommands.Add(
        Id(chunk), fragments is null ? Whole : Coded,
        [.. Replicas(replicas).Select((replica, i) => new Receipt(replica, 0, (fragments?[i] ?? '0') - '0'))]);

    private static ReadOnlyMemory<byte> Has(ulong replica, int chunk, int fragment = 0) =>
        LedgerCommands.Has(new(replica), [(Id(chunk), fragment)]);

    private bool CanSpare(ulong leaving, string heard) =>
        _ledger.Machine.CanRemoveReplica(new(leaving), _ledger.Voters, Replicas(heard).Contains);
}
