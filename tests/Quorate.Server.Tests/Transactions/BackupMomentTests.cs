using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.Node.Logging;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Server.Tests.Transactions;

/// <summary>The search for one moment, on real state machines whose commands interleave at random.</summary>
public sealed class BackupMomentTests
{
    private const int Shards = 3;
    private const ulong Owner = 77;

    // No leader holds a write back here. Closing a gate may fail, and gates expire.
    [Fact]
    public void Pinned_views_show_one_moment_however_commands_interleave()
    {
        Dictionary<MomentStep, int> ends = [];
        for (ulong seed = 1; seed <= 600; seed++)
        {
            var world = new World(new Prng(seed));
            (MomentStep end, Sight[] pinned) = world.FindMoment();
            ends[end] = ends.GetValueOrDefault(end) + 1;
            if (end != MomentStep.Done) { continue; }

            // Plain write n goes to shard n % 3, so the views must hold exactly the first writes.
            long writes = pinned.Sum(static one => one.Writes);
            long[] prefix = [.. Enumerable.Range(0, Shards).Select(shard => (writes + Shards - 1 - shard) / Shards)];
            Assert.True(prefix.SequenceEqual(pinned.Select(static one => one.Writes)), $"Seed {seed} has a gap.");
            Assert.True(pinned.DistinctBy(static one => one.Commits).Count() == 1, $"Seed {seed} tears a transaction.");
        }

        Assert.InRange(ends[MomentStep.Done], 120, 560);
    }

    [Fact]
    public void Views_are_released_when_nobody_renews_their_lease()
    {
        var time = new FakeTime();
        using var pins = new PinnedViews(time);
        var view = new PinnedView(new EmptyView(), new DumpHeader(1, 0, 0, 0, "") { Shard = ShardId.First });
        Assert.True(pins.TryAdd(5, view));
        Assert.False(pins.TryAdd(5, view));
        time.Advance(PinnedViews.Lease * 0.9);
        pins.Renew(5);
        time.Advance(PinnedViews.Lease * 0.9);
        Assert.Equal(1, pins.Count);
        time.Advance(PinnedViews.Lease * 0.2);
        Assert.True(((EmptyView)view.View).IsDisposed);
        Assert.Null(pins.Take(5, ShardId.First));
    }

    [Fact]
    public async Task A_backup_is_refused_while_a_member_runs_an_older_version()
    {
        var node = new FakeNode
        {
            Level = FeatureLevel.Transactions - 1,
            MemberLevels = [new(new(7), "old", FeatureLevel.Transactions - 1)],
        };
        await using var door = new TransactionDoor(node, DoorScheduler.Pool, NoLog.Instance);
        RpcService service = EtcdApi.With(AdminService.Describe()).Open(
            new() { Node = node, Shard = FakeNode.Shard, Members = static _ => null, Doors = [door] },
            static (rpc, exception) => throw new InvalidOperationException(rpc, exception));
        RpcError? refusal = await AdminService.Of(service).Transactions
            .ObjectionAsync("backups as of one moment", default);
        Assert.Equal(GrpcStatus.FailedPrecondition, refusal?.Status);
        Assert.Contains("one moment: old runs an older version", refusal!.Message, StringComparison.Ordinal);
    }

    private sealed record Sight(GateView Gate, long Writes, long Commits);

    private sealed class EmptyView : IReadView
    {
        public bool IsDisposed { get; private set; }

        public LogIndex AppliedIndex => default;

        public IStoreReader Flushed => this;

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key,
            out ReadOnlySpan<byte> value) => throw new NotSupportedException();

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => throw new NotSupportedException();

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
            throw new NotSupportedException();

        public void Dispose() => IsDisposed = true;
    }

    private sealed class World(Prng random)
    {
        private readonly KeyValueHarness[] _shards = [new(), new(), new()];
        private readonly List<TransactionReply> _replies = [];
        private TransactionAttempt? _attempt;
        private ulong _attempts;
        private int _writes;

        public (MomentStep End, Sight[] Pinned) FindMoment()
        {
            for (int i = 0; i < 20; i++) { Interleave(); }
            var moment = new BackupMoment();
            Sight[] pinned = [];
            while (moment.Step is not (MomentStep.Done or MomentStep.Failed))
            {
                if (moment.Step is MomentStep.CloseToParts or MomentStep.CloseToWrites)
                {
                    var close = new CloseGate(
                        Owner, moment.Step == MomentStep.CloseToParts ? GateLevel.Prepare : GateLevel.Write);
                    moment.Closed([.. Round(shard => random.Below(30) > 0 && Send(shard, close).Status == default)]);
                    continue;
                }

                Sight[] sights = Round(Look);
                if (moment.Step == MomentStep.Pin) { pinned = sights; }
                moment.Saw([.. sights.Select(static one => (GateView?)one.Gate)]);
            }

            return (moment.Step, pinned);
        }

        private static TransactionReply Send(KeyValueHarness shard, TransactionCommand command) =>
            TransactionReply.Decode(shard.Apply(command.Encode().Span));

        private static long VersionOf(KeyValueHarness shard, string key) =>
            KvQueries.Range(shard.Writer, KeyValueHarness.Get(key).Query).Records is [var record] ? record.Version : 0;

        private static Sight Look(KeyValueHarness shard)
        {
            ImmutableArray<Gate> gates = TransactionHead.Read(shard.Writer).Gates;
            int prepared = PreparedPart.ReadAll(shard.Writer).Count;
            return new(
                gates is [var gate] ? new(gate.Level, gate.ChangedIn, prepared) : new(null, default, prepared),
                VersionOf(shard, "plain"), VersionOf(shard, "shared"));
        }

        private T[] Round<T>(Func<KeyValueHarness, T> ask)
        {
            var answers = new T[Shards];
            foreach (int shard in Enumerable.Range(0, Shards).OrderBy(_ => random.Below(1000)))
            {
                while (random.Below(2) == 0) { Interleave(); }
                answers[shard] = ask(_shards[shard]);
            }

            return answers;
        }

        private void Interleave()
        {
            int choice = random.Below(40);
            if (choice == 0)
            {
                foreach (KeyValueHarness shard in _shards.Where(_ => random.Chance(3, 4)))
                {
                    shard.Timer(shard.Clock += TransactionLimits.GateMilliseconds);
                }
            }
            else if (choice < 16)
            {
                KeyValueHarness shard = _shards[_writes++ % Shards];
                IShardTransactions gates = shard.Machine.Transactions!;
                if (gates.WritesPausedUntil > 0) { gates.RecordWriteDuringPause(shard.Index.Next, shard.Writer); }
                shard.Do(KeyValueHarness.Put("plain"));
            }
            else { SendTransactionCommand(); }
        }

        private void SendTransactionCommand()
        {
            if (_attempt is not { Commands.IsEmpty: false })
            {
                ReadOnlyMemory<byte> put = KvPart.Encode([], [KeyValueHarness.Put("shared")], caller: null);
                _attempt = new(
                    new(1, ++_attempts), age: 1,
                    [.. Enumerable.Range(1, Shards).Select(shard => new PlannedPart(new((ulong)shard), put))], null);
            }

            ShardCommand next = _attempt.Commands[_replies.Count];
            _replies.Add(Send(_shards[next.Shard.Value - 1], next.Command));
            if (_replies.Count < _attempt.Commands.Length) { return; }
            _attempt.Advance(_replies, mayWait: false);
            _replies.Clear();
        }
    }
}
