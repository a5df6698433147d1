using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.Fixtures.KeyValueHarness;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Engine.Tests.Transactions;

/// <summary>The rules of two-phase commit in one shard, on the machine of an etcd keyspace.</summary>
public sealed class TransactionBookTests
{
    private readonly KeyValueHarness _shard = new();

    private TransactionCounts Counts => _shard.Machine.Transactions!.Counts;

    [Fact]
    public void A_prepared_part_changes_nothing_until_it_is_settled()
    {
        _shard.Do(Put("a", "old"));
        TransactionReply vote = Prepare(1, Get("a"), Put("a", "new"), Delete("b"));
        Assert.Equal("1@2 a=old(2,2,1)", _shard.Ask("a"));
        Assert.Equal(
            "old", Encoding.UTF8.GetString(KvPart.ReadResults(vote.Results[0].Bytes.Span)[0].Record!.Value.Value.Span));
        Assert.Equal(vote.PreparedIn, Prepare(1, Put("a", "new")).PreparedIn);

        Assert.Equal(3, Settle(1, vote.PreparedIn).Results[0].Revision);
        Assert.Equal("1@3 a=new(2,3,2)", _shard.Ask("a"));
        Assert.Equal(default, Counts);
        Assert.Null(_shard.Machine.NextDeadline);
    }

    [Fact]
    public void A_part_takes_over_the_locks_of_its_reservation_even_at_a_closed_gate()
    {
        LogIndex reserved = Prepare(1, Put("a", "never"), Put("b")).PreparedIn;
        Send(new CloseGate(Gate.DrainOwner, GateLevel.Prepare));
        var prepare = new Prepare(Id(2), 1, new(2), Part(Put("a", "new")));
        Assert.Equal(TransactionStatus.Conflict, Send(prepare).Status);
        TransactionReply vote = Send(prepare with { Reservation = new(Id(1), reserved) });
        Assert.Equal((TransactionStatus.Done, 1, 1), (vote.Status, Counts.Prepared, Counts.Locks));
        Settle(2, vote.PreparedIn);
        Assert.Equal("1@2 a=new(2,2,1)", _shard.Ask("a"));
    }

    [Fact]
    public void A_part_that_depends_on_its_reservation_aborts_if_that_was_released_meanwhile()
    {
        LogIndex reserved = Prepare(1, Put("a")).PreparedIn;
        Settle(1, LogIndex.Zero);
        Prepare(1, Put("a")); // A late duplicate.
        var decide = new Decide(Id(2), 1, Part(Put("a", "new"))) { Reservation = new(Id(1), reserved) };
        Assert.Equal(TransactionStatus.Aborted, Send(decide).Status);
        Assert.Equal(TransactionStatus.Done, Send(decide with { Reservation = new(Id(1), LogIndex.Zero) }).Status);
        Assert.Equal(0, Counts.Locks);
    }

    [Fact]
    public void A_late_duplicate_of_a_prepare_is_not_executed()
    {
        LogIndex first = Prepare(1, Put("a")).PreparedIn;
        Settle(1, first);
        Assert.NotEqual(first, Prepare(1, Put("a")).PreparedIn);
        Settle(1, first);
        Assert.Equal("1@2 a=(2,2,1)", _shard.Ask("a"));
        Assert.Equal(0, Counts.Locks);
    }

    [Fact]
    public void Locks_refuse_the_commands_that_conflict_with_them_also_after_a_restart()
    {
        Prepare(1, Get("read"), Put("written"));
        _shard.Machine.Open(_shard.Writer);
        KvCommand[] conflicting =
        [
            Put("read"), Put("written"), Delete("read"), Delete("a", "s"), Delete("s", "\0"), Get("written"),
            If([CompareValue("written", KvCompareResult.NotEqual, "x")], [Put("other")], []),
            If([], [], [All(Put("read"))]),
        ];
        Assert.All(conflicting, command => Assert.Equal("Locked@1", _shard.Do(command)));
        Assert.Equal("0@1", _shard.Do(Get("read")));
        Assert.Equal("deleted 0@1", _shard.Do(Delete("a", "read")));
        Assert.Equal("put@2", _shard.Do(Put("other")));
        Assert.True(KvLocks.BlocksRead(_shard.Writer, KvNeeds.Range(Bytes("a"), Bytes("\0"))));
        Assert.False(KvLocks.BlocksRead(_shard.Writer, KvNeeds.Range(Bytes("a"), Bytes("written"))));
        Assert.True(KvQueries.Get(_shard.Writer, "written"u8, new()).IsLocked);
    }

    [Fact]
    public void An_older_transaction_waits_and_a_younger_one_aborts()
    {
        Prepare(5, Get("shared"), Put("own"));
        Assert.Equal(TransactionStatus.Wait, Prepare(4, Get("own")).Status);
        Assert.Equal(TransactionStatus.Conflict, Prepare(6, Get("own")).Status);
        Assert.Equal(TransactionStatus.Done, Prepare(3, Get("shared")).Status);
        Assert.Equal(TransactionStatus.Conflict, Decide(4, Put("shared")).Status);
        Settle(3, LogIndex.Zero);
        Assert.Equal(TransactionStatus.Wait, Decide(4, Put("shared")).Status);
    }

    [Fact]
    public void A_lease_with_a_locked_key_ends_later_as_a_whole()
    {
        _shard.Do(new KvCommand.LeaseGrant(7, 1));
        _shard.Do(Put("a") with { Lease = 7 });
        _shard.Do(Put("b") with { Lease = 7 });
        Prepare(1, Get("a"));
        Assert.Equal("Locked@3", _shard.Do(new KvCommand.LeaseRevoke(7)));
        Assert.True(KvLocks.BlocksRead(_shard.Writer, KvNeeds.LeaseKeys(7)));
        _shard.Timer(_shard.Clock = 1500);
        Assert.StartsWith("2@3", _shard.Ask("a", "z"), StringComparison.Ordinal);
        Assert.Equal(TransactionStatus.Conflict, Prepare(2, Get("b")).Status);

        Settle(1, LogIndex.Zero);
        _shard.Timer(_shard.Clock = _shard.Machine.NextDeadline!.Value);
        Assert.Equal("0@4", _shard.Ask("a", "z"));
    }

    [Fact]
    public void Resolve_fences_an_attempt_and_distinguishes_it_from_a_forgotten_one()
    {
        Assert.Equal(TransactionStatus.Done, Decide(1, Put("a")).Status);
        Assert.Equal(TransactionStatus.Aborted, Send(new Resolve(Id(2))).Status);
        Assert.Equal(TransactionStatus.Aborted, Decide(2, Put("a")).Status);
        Assert.Equal(TransactionStatus.Done, Decide(1, Put("a")).Status);
        Assert.Equal(TransactionStatus.Done, Decide(3, Put("b")).Status);

        Send(new Forget([Id(1), Id(3), Id(3)]));
        Assert.Equal(TransactionStatus.Aborted, Decide(3, Put("b")).Status);
        Assert.Equal(TransactionStatus.Forgotten, Send(new Resolve(Id(3))).Status);
        Assert.Equal("2@3 a=(2,2,1) b=(3,3,1)", _shard.Ask("a", "z"));
        Assert.Null(_shard.Machine.NextDeadline);
    }

    [Fact]
    public void A_client_id_commits_once_and_expires_only_after_ten_minutes()
    {
        ulong attempt = 0;
        TransactionReply Commit(string id, string content = "x") => Send(new Decide(Id(++attempt), 1, Part(Put(id)))
        {
            Client = new(
                ClientId.Of(Bytes(id).Span, Bytes(content).Span), 0, Bytes("label"), TransactionStatus.Done, []),
        });

        Assert.False(Commit("first").IsRepeated);
        _shard.Clock = TransactionLimits.ClientIdMilliseconds;
        for (int i = 0; i < 50; i++) { Commit($"early {i}"); }
        TransactionReply again = Commit("first");
        Assert.Equal((TransactionStatus.Done, true, 2), (again.Status, again.IsRepeated, again.Results[0].Revision));
        Assert.Equal(TransactionStatus.IdReused, Commit("first", "y").Status);

        _shard.Clock += TransactionLimits.ClientIdMilliseconds + 1;
        for (int i = 0; i < 2000; i++) { Commit($"late {i}"); }
        Assert.InRange(Enumerable.Range(0, 50).Count(i => Commit($"early {i}").IsRepeated), 0, 5);
    }

    [Fact]
    public void Each_user_has_its_own_ids_and_a_retry_may_gain_or_lose_its_user()
    {
        (string Id, string? User, string Content, string Expected)[] steps =
        [
            ("a", "ann", "x", "new 2"), ("a", "bob", "y", "new 3"), ("a", "eve", "x", "new 4"),
            ("a", "ann", "x", "old 2"), ("a", "bob", "y", "old 3"), ("a", "eve", "x", "old 4"),
            ("a", "ann", "y", "IdReused"), ("a", "bob", "x", "IdReused"), ("a", null, "x", "old 2"),
            ("b", null, "x", "new 5"), ("b", "ann", "x", "old 5"), ("b", "bob", "y", "new 6"),
            ("b", null, "x", "old 5"), ("b", null, "y", "IdReused"),
        ];
        ulong attempt = 0;
        foreach ((string name, string? user, string content, string expected) in steps)
        {
            var id = ClientId.Of(Bytes(name).Span, Bytes(content).Span);
            if (user is not null) { id = id with { Owner = ClientId.OwnerOf(user) }; }
            var client = new ClientRequest(id, 0, Bytes("label"), TransactionStatus.Done, []);
            Assert.Equal(expected, Show(Send(new Decide(Id(++attempt), 1, Part(Put(name))) { Client = client })));
            Assert.Equal(expected.Replace("new", "old", StringComparison.Ordinal), Show(Send(new Recall(id, 0))));
        }

        static string Show(TransactionReply reply) => reply.Status == TransactionStatus.Done
            ? $"{(reply.IsRepeated ? "old" : "new")} {reply.Results[0].Revision}"
            : $"{reply.Status}";
    }

    [Fact]
    public void A_gate_lets_older_transactions_pass_and_opens_by_itself()
    {
        Send(new CloseGate(Gate.DrainOwner, GateLevel.Prepare) { Age = 5 });
        Assert.Equal(TransactionStatus.Conflict, Prepare(6, Put("a")).Status);
        Assert.Equal(TransactionStatus.Done, Decide(7, Put("a")).Status);
        Assert.Equal(TransactionStatus.Done, Prepare(5, Put("a")).Status);
        _shard.Timer(_shard.Clock = TransactionLimits.GateMilliseconds);
        Assert.Equal(TransactionStatus.Done, Prepare(8, Put("b")).Status);

        // The first part is stale by now, so a gate would only stop the transactions on other keys.
        Assert.Equal(1, Counts.Stale);
        Assert.Equal(TransactionStatus.Conflict, Send(new CloseGate(Gate.DrainOwner, GateLevel.Prepare)).Status);
    }

    [Fact]
    public void A_commit_ignores_alarms_and_the_feature_level()
    {
        LogIndex preparedIn = Prepare(1, Put("a")).PreparedIn;
        _shard.Do(new KvCommand.Alarm(Raise: true, 1, KvAlarmType.NoSpace));
        Assert.Equal(TransactionStatus.NoSpace, Prepare(2, Put("b")).Status);
        _shard.Level = FeatureLevel.Transactions - 1;
        Assert.Equal(TransactionStatus.Unavailable, Prepare(3, Get("b")).Status);
        Assert.Equal(2, Settle(1, preparedIn).Results[0].Revision);
    }

    [Fact]
    public void A_claim_keeps_its_first_place_and_needs_its_feature_level()
    {
        var claim = new Claim(new(1, 2), new(new(5), 7));
        _shard.Level = FeatureLevel.StableTransactionIds - 1;
        Assert.Equal(TransactionStatus.Unavailable, Send(claim with { Place = default }).Status);
        _shard.Level = FeatureLevel.StableTransactionIds;
        _shard.Do(new KvCommand.Alarm(Raise: true, 1, KvAlarmType.NoSpace));
        Assert.Equal(TransactionStatus.Done, Send(claim).Status);
        TransactionReply other = Send(claim with { Place = new(new(5), 8) });
        Assert.Equal((TransactionStatus.Displaced, claim.Place), (other.Status, OutcomePlace.In(other.Results[0])));
        Assert.Equal(TransactionStatus.Done, Send(claim).Status);
        Assert.Equal(TransactionStatus.Done, Send(new Claim(new(1, 3), new(new(6), 0))).Status);
    }

    [Fact]
    public void Damaged_commands_never_throw_or_leave_a_lock_without_its_part()
    {
        var client = new ClientRequest(
            default, 3, Bytes("label"), TransactionStatus.Done, [new(Bytes("l"), Bytes("r"))]);
        TransactionCommand[] commands =
        [
            new Prepare(Id(1), 1, new(2), Part(Get("a"), Put("b", "value"), Delete("c"))),
            new Decide(Id(2), 1, Part(Put("d"))) { Participants = [new(new(3), new(4))], Client = client },
            new Settle([new(Id(1), new(5))]), new Resolve(Id(1)), new Forget([Id(2)]),
            new CloseGate(9, GateLevel.Decide), new OpenGate(9), new Claim(new(1, 2), new(new(5), 7)),
            new Recall(new(1, 2), 7),
        ];
        var random = new Prng(37);
        for (int round = 0; round < 5000; round++)
        {
            byte[] bytes = commands[random.Below(commands.Length)].Encode().ToArray();
            for (int left = random.Below(3); left > 0; left--)
            {
                bytes[random.Between(2, bytes.Length - 1)] ^= (byte)random.Next();
            }

            Assert.NotEmpty(
                _shard.Apply(bytes.AsSpan(0, random.Chance(1, 4) ? random.Below(bytes.Length) : bytes.Length)));
        }

        Send(new Settle([.. PreparedPart.ReadAll(_shard.Writer)
            .Select(static part => new Settlement(part.Attempt, part.PreparedIn))]));
        Assert.False(LockTable.Blocks(_shard.Writer, [], [], isWrite: true));
        Assert.Equal((0, 0, 0), (Counts.Prepared, Counts.Locks, Counts.Mismatches));
    }

    [Fact]
    public void A_cursor_admits_each_event_once_and_is_part_of_dumps()
    {
        Assert.Equal(TransactionStatus.Done, Relay(1, "s", 3, 5, Part(Put("a"))).Status);
        TransactionReply repeated = Relay(2, "s", 5, 9, Part(Put("a")));
        Assert.Equal((TransactionStatus.Passed, 5UL), (repeated.Status, RelayCursor.PositionIn(repeated.Results[0])));
        Assert.Equal("1@2 a=(2,2,1)", _shard.Ask("a"));

        // A refused part moves no cursor, and each source has its own.
        Assert.Equal(TransactionStatus.Invalid, Relay(3, "s", 8, 9, "bad"u8.ToArray()).Status);
        Assert.Equal(TransactionStatus.Done, Relay(4, "s", 8, 9, default).Status);
        Assert.Equal(TransactionStatus.Done, Relay(5, "other", 1, 1, default).Status);
        _shard.Level = FeatureLevel.BucketNotifications - 1;
        Assert.Equal(TransactionStatus.Unavailable, Relay(6, "s", 10, 10, default).Status);

        var dumps = new RecordDumpContent(slots: null, static (_, _) => false);
        Assert.Equal(
            [FeatureLevel.BucketNotifications, FeatureLevel.BucketNotifications],
            _shard.Store.Records.Where(row => dumps.IsWellFormed(row.Key, row.Value))
                .Select(row => dumps.LevelOf(row.Key, row.Value)));

        TransactionReply Relay(ulong attempt, string source, ulong first, ulong last, ReadOnlyMemory<byte> part) =>
            Send(new Decide(Id(attempt), attempt, part) { Cursor = new(Bytes(source), first, last) });
    }

    private static AttemptId Id(ulong sequence) => new(Driver: 1, sequence);

    private static ReadOnlyMemory<byte> Part(params KvCommand.Op[] operations) =>
        KvPart.Encode([], [.. operations], null);

    private TransactionReply Send(TransactionCommand command) =>
        TransactionReply.Decode(_shard.Apply(command.Encode().Span));

    // An attempt's number is also its age.
    private TransactionReply Prepare(ulong attempt, params KvCommand.Op[] operations) =>
        Send(new Prepare(Id(attempt), attempt, new(2), Part(operations)));

    private TransactionReply Decide(ulong attempt, params KvCommand.Op[] operations) =>
        Send(new Decide(Id(attempt), attempt, Part(operations)));

    private TransactionReply Settle(ulong attempt, LogIndex preparedIn) =>
        Send(new Settle([new(Id(attempt), preparedIn)]));
}
