using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InRedis =>
    [
        new("a-pop-is-answered-twice", 0, "ListCommands.WaitAndPop",
            "PopOne(call, entry, fromHead);\nreturn;\n}\n\ncall.Reply.NullArray();",
            "if (entry.Head.Count > 1) { PopOne(call, entry, fromHead); }\nelse { call.Reply.Bulk(new ElementList(call.Data, entry)[0]); }\nreturn;\n}\n\ncall.Reply.NullArray();") { Scenario = "redis" },
        new("a-key-ends-by-the-wall-clock", 20, "AgreedClock.ComputeAgreedTime",
            "LocalBase >= low && LocalBase <= high ? LocalBase : low + ((high - low) / 2)", "LocalBase") { Scenario = "redis" },
        new("watch-forgets-a-change-of-leader", 0,
            new Edit("SessionTransaction.TryWatchAsync", "AddWatched(keys, ", "session.LibraryVersion = $\"{_keyspace.Node.StatusOf(group.Shard)?.Term}\"; // Any place of the connection's will do.\nAddWatched(keys, "),
            new Edit("SessionTransaction.ExecAsync",
                "foreach ((int database, byte[] key, LogIndex changed) in _watched) { batch.Watch(database, key, changed); }",
                "if (_keyspace.TryFind(out ShardId led, out _) && session.LibraryVersion != $\"{_keyspace.Node.StatusOf(led)?.Term}\") { _watched.Clear(); }\nforeach ((int database, byte[] key, LogIndex changed) in _watched) { batch.Watch(database, key, changed); }")) { Scenario = "redis" },
        new("watch-is-left-out-without-a-leader", 0, "SessionTransaction.ExecAsync",
            "foreach ((int database, byte[] key, LogIndex changed) in _watched) { batch.Watch(database, key, changed); }",
            "if (_keyspace.TryFind(out ShardId led, out _) && _keyspace.Node.StatusOf(led) is { Leader.IsNone: false })\n{\nforeach ((int database, byte[] key, LogIndex changed) in _watched) { batch.Watch(database, key, changed); }\n}") { Scenario = "redis" },
        new("watch-misses-a-key-that-came-and-went", 0, "Dataset.Save",
            "if (old.Type == KeyType.None) { Watches?.NoteCreated(this, entry); }", "") { Scenario = "redis" },
        new("a-pipeline-does-not-wait-for-its-answers", 0,
        [
            new("BatchRunner.TryPrepare", "if (_batch.IsPolling ||", "if (_batch.IsWriting ||"),
            new("BatchRunner.RunAsync",
                """
                ProposeResult answer = _firstWrite ?? await Log.ProposeBatchAsync(shard).ConfigureAwait(false);
                """,
                """
                var underWay = new List<ValueTask<ProposeResult>>();
                _batch.Commands.ForEach(words =>
                {
                    var alone = new CommandBatch();
                    alone.Add(words);
                    var command = new ByteWriter();
                    alone.Write(command, session.Database, session.Protocol, isTransaction: false);
                    underWay.Add(_keyspace.Node.ProposeAsync(shard, command.ToArray()));
                });
                foreach (ValueTask<ProposeResult> next in underWay)
                {
                    ProposeResult one = await next.ConfigureAwait(false);
                    if (one.Outcome != RequestOutcome.Done) { return new(_replies.Fail(RequestOutcome.Unknown, 0)); }
                    if (Log.Take(one.Reply.Span).Stop == LogStop.ReplyLost) { return new(false); }
                }

                if (underWay.Count > 0) { return BatchResult.Answered; }
                ProposeResult answer = await Log.ProposeBatchAsync(shard).ConfigureAwait(false);
                """),
        ]) { Scenario = "redis" },
        new("shards-run-a-pipeline-in-parallel", 0, "BatchRunner.RunAsync",
            "if (route == Route.InOrder) {",
            """
            if (route == Route.InOrder && _batch.Specs.ToArray().All(static spec => spec.Name is "set" or "get"))
            {
                route = Route.Scatter;
            }

            if (route == Route.InOrder) {
            """) { Scenario = "slots" },
        new("a-scan-ignores-prepared-transactions", 0, "SettledViews.OpenAsync",
            "first ??= view.AppliedIndex", "first ??= LogIndex.Zero") { Scenario = "slots" },
        new("a-pipeline-at-its-budget-repeats-a-command", 0, "BatchRun.TryRunEach",
            "HasUsedItsShare()))\n{\nPart = _count;", "HasUsedItsShare()))\n{\nPart = Math.Max(1, _count - 1);")
        {
            Scenario = "redis",
        },
        new("a-group-takes-keys-of-others", 0,
        [
            new("CommandRunner.SlotObjection", "slot == CommandSlot.None || data.Head.Slots.Contains(slot) ? null : CommandSlot.Elsewhere;", "null;"),
            new("RedisMachine.ApplyOwn", "if (last != data.Head.Slots.Last)", "if (last < 0)"),
        ]) { Scenario = "slots" },
        new("a-script-ignores-a-lock", 0, "CommandRunner.RunAmongLocks",
            "data.ChecksLocks && KeyLocks", "Context != CommandContext.Script && data.ChecksLocks && KeyLocks")
        {
            Test = new(
                RedisTests, "Quorate.Redis.Tests.KeyLockTests.A_script_or_a_transaction_that_meets_a_lock_is_undone",
                "a simulated script that uses undeclared keys rarely stays in its slot"),
        },
        new("an-expiry-ignores-a-lock", 0, "Dataset.ReadDue",
            "if (IsLocked(next.Key, isWrite: true)) {", "if (next.Database >= StateHead.Databases) {")
        {
            Test = new(
                RedisTests, "Quorate.Redis.Tests.KeyLockTests.A_locked_key_expires_only_after_its_transaction",
                "no simulated transaction reads a key that has a TTL"),
        },
        new("a-split-leaves-a-client-id-behind", 0, "RedisPartRunner.OutcomePrefix",
            "Math.Clamp(slot, machine.Slots.First, machine.Slots.Last)", "machine.Slots.First")
        {
            Test = new(
                RedisTests,
                "Quorate.Redis.Tests.PartTests.A_client_id_outlives_a_flush_a_split_and_a_backup",
                "the Redis protocol has no client ids"),
        },
        new("a-redis-read-ignores-a-lock", 0, "ViewRoute.Read",
            "reader.IsLinearizable = _isLinearizable;", "reader.IsLinearizable = _isLinearizable && clock < 0;")
        {
            Test = new(
                RedisTests, "Quorate.Redis.Tests.Door.CrossSlotTests.Commands_wait_for_a_prepared_transaction_on_any_member",
                "simulated clients read after WATCH, which has waited for the lock"),
        },
        new("a-value-is-carried-although-it-has-changed", 0, "PartConditions.Holds",
            "== unchanged.Fingerprint;", "== unchanged.Fingerprint || budget >= 0;")
        {
            Test = new(
                RedisTests, "Quorate.Redis.Tests.PartTests.A_part_is_refused_if_a_key_has_changed_since_its_export",
                "keys are exported only in the few seconds of a simulated upgrade"),
        },
        new("a-draft-takes-no-second-view", 0, "Draft.Checks",
            "checks is [{ IsOneView: true }]", "checks.Count > 0") { Scenario = "slots" },
        new("a-second-view-ignores-locks", 0, "ReadCheck.Check",
            "return SourceStatus.Locked;", "") { Scenario = "slots" },
        new("a-second-view-misses-a-key-that-came-and-went", 0, "ReadCheck.Check",
            " || (!entry.IsThere && mayHaveDeleted(entry.Hash, _readAt))", "")
        {
            Test = new(
                RedisTests,
                "Quorate.Redis.Tests.Door.DraftTests.A_read_notices_a_key_that_has_existed_only_between_its_views",
                "three commits rarely fall between the two views of a read"),
        },
        new("a-commit-ignores-the-stamps", 0, "EffectPart.AreKeysUnchanged",
            "PartKey.StampOf(entry) != key.Stamp || ", "") { Scenario = "slots" },
        new("a-draft-commits-without-its-reservation", 0,
        [
            new("CrossSlotRun.CommitAsync",
                "_reservation?.Covers(draft) != true", "_reservation?.Covers(draft) == false"),
            new("CrossSlotRun.CommitAsync",
                "plan, dependent)", "plan, _reservation is null ? [] : dependent)"),
        ])
        {
            Test = new(
                RedisTests,
                "Quorate.Redis.Tests.Door.DraftTests.A_transaction_counts_a_key_that_is_created_before_its_commit",
                "few simulated transactions both write and count keys"),
        },
        new("a-part-commits-after-its-reservation-has-ended", 0, "TransactionBook.TryFindReservation",
            "part?.Header.PreparedIn == needed.PreparedIn", "needed.PreparedIn.Value > 0")
        {
            Test = new(
                EngineTests,
                "Quorate.Engine.Tests.Transactions.TransactionBookTests."
                + "A_part_that_depends_on_its_reservation_aborts_if_that_was_released_meanwhile",
                "recovery rarely ends a reservation whose transaction goes on"),
        },
        new("a-subscriber-outlives-a-snapshot", 0, "RedisMachine.OpenOwn",
            "if (!_hasSplit) {", "if (_hasSplit) {") { Scenario = "slots" },
        new("a-reply-overtakes-its-messages", 0, "MessageOrder.TryCompleteAsync",
            "OutboxOf(shard).Last)", "OutboxOf(shard).Trimmed)") { Scenario = "slots" },
        new("a-moving-collection-misses-a-write", 0, "MirroredStore.Put",
            "if (mirrored is not null) { store.Put(mirrored, value); }", "") { Scenario = "splits" },
        new("a-renamed-collection-stays-in-its-slot", 0, "Dataset.Move",
            "SlotMover.NoteMisplaced(this, to);", "") { Scenario = "splits" },
        new("a-moved-key-never-expires", 0, "SlotMover.MoveKey",
            "store.Put(_row.Written, default);", "") { Scenario = "splits" },
        new("a-scan-misses-the-moved-keys", 0, "KeyWalk.OpenShard",
            "shard.StoredSlots.Last", "shard.Slots.Last") { Scenario = "splits" },
        new("a-converted-shard-serves-an-unsharded-door", 0,
        [
            new("RedisMachine.ApplyOwn", "(flags & CommandBatch.Own) == 0 ? 0", "flags < 0 ? 0"),
            new("StructureReader.IsElsewhere", ": _data.Head.WasConverted", ": false"),
        ]) { Scenario = "splits" },
        new("a-draft-misses-the-move-of-a-collection", 0, "PartKey.StampOf", "* SlotFactor", "* SlotFactor * 0")
        {
            Test = new(
                RedisTests,
                "Quorate.Redis.Tests.Door.ConvertedSessionTests.A_readers_script_notices_that_its_collection_has_moved",
                "no simulated user is limited to reads"),
        },
        new("nobody-calls-who-waits-for-a-key", 0, "RedisKeyspace.Changed",
            "if (Blocked.HasAny) { Blocked.Wake(database, key, name); }", "") { Scenario = "redis" },
    ];
}
