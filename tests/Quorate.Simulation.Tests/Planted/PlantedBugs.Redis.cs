using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private const string RedisSession = "src/Quorate.FrontDoors/Redis/RedisSession.cs";
    private const string RedisTransactions = "src/Quorate.FrontDoors/Redis/RedisSession.Transactions.cs";

    private static ImmutableArray<PlantedBug> InRedis =>
    [
        new("a-pop-is-answered-twice", 0, "src/Quorate.StateMachines/Structures/Commands/ListCommands.cs",
            "PopOne(call, entry, fromHead);\nreturn;\n}\n\ncall.Reply.NullArray();",
            "if (entry.Head.Count > 1) { PopOne(call, entry, fromHead); }\nelse { call.Reply.Bulk(new ElementList(call.Data, entry)[0]); }\nreturn;\n}\n\ncall.Reply.NullArray();") { Scenario = "redis", From = 4 },
        new("a-key-ends-by-the-wall-clock", 20, "src/Quorate.StateMachines/Structures/Store/Dataset.cs",
            "if (!IsDue(entry.Head.Deadline) && !IsDue(entry.Head.FieldDeadline)) { return entry; }",
            "if (CanWrite && entry.Head.ExpiresAt != 0 && entry.Head.ExpiresAt <= UnixTime) { entry.Head.Deadline = Clock; }\nif (!IsDue(entry.Head.Deadline) && !IsDue(entry.Head.FieldDeadline)) { return entry; }") { Scenario = "redis", From = 38 },
        new("watch-forgets-a-change-of-leader", 0,
            new Edit(RedisTransactions, "AddWatched(words, ", "LibraryVersion = $\"{Keyspace.Node.StatusOf(group.Shard)?.Term}\"; // Any place of the connection's will do.\nAddWatched(words, "),
            new Edit(RedisTransactions,
                "foreach ((int database, byte[] key, LogIndex changed) in _watched) { transaction.Batch.Watch(database, key, changed); }",
                "if (Keyspace.TryFind(out ShardId led, out _) && LibraryVersion != $\"{Keyspace.Node.StatusOf(led)?.Term}\") { _watched.Clear(); }\nforeach ((int database, byte[] key, LogIndex changed) in _watched) { transaction.Batch.Watch(database, key, changed); }")) { Scenario = "redis", From = 56 },
        new("watch-is-left-out-without-a-leader", 0, RedisTransactions,
            "foreach ((int database, byte[] key, LogIndex changed) in _watched) { transaction.Batch.Watch(database, key, changed); }",
            "if (Keyspace.TryFind(out ShardId led, out _) && Keyspace.Node.StatusOf(led) is { Leader.IsNone: false })\n{\nforeach ((int database, byte[] key, LogIndex changed) in _watched) { transaction.Batch.Watch(database, key, changed); }\n}") { Scenario = "redis", From = 182 },
        new("watch-misses-a-key-that-came-and-went", 0, "src/Quorate.StateMachines/Structures/Store/Dataset.cs",
            "if (old.Type == KeyType.None) { Watches?.NoteCreated(this, entry); }", "") { Scenario = "redis" },
        new("a-pipeline-does-not-wait-for-its-answers", 0, RedisSession,
            "ProposeResult result = await ProposeAsync(shard).ConfigureAwait(false);\n_times = result.Times;\nif (result.Outcome != RequestOutcome.Done) { return !TryLeave(result.Outcome) && Fail(result.Outcome, _batch.Count); }",
            """
            var underWay = new List<ValueTask<ProposeResult>>();
            _batch.ForEach(words =>
            {
                var alone = new CommandBatch();
                alone.Add(words);
                var command = new ByteWriter();
                alone.Write(command, Database, Protocol, isTransaction: false);
                underWay.Add(Keyspace.Node.ProposeAsync(shard, command.ToArray()));
            });
            foreach (ValueTask<ProposeResult> next in underWay)
            {
                ProposeResult one = await next.ConfigureAwait(false);
                if (one.Outcome != RequestOutcome.Done) { return Fail(RequestOutcome.Unknown, 0); }
                if (!TakeReply(one.Reply.Span, out _)) { return false; }
            }

            if (underWay.Count > 0) { return true; }
            ProposeResult result = await ProposeAsync(shard).ConfigureAwait(false);
            """) { Scenario = "redis", From = 7 },
        new("a-group-takes-keys-of-others", 0,
        [
            new("src/Quorate.StateMachines/Structures/CommandRunner.cs", "slot == CommandSlot.None || data.Head.Slots.Contains(slot) ? null : CommandSlot.Elsewhere;", "null;"),
            new("src/Quorate.StateMachines/Structures/StructuresMachine.cs", "if (last != data.Head.Slots.Last)", "if (last < 0)"),
        ]) { Scenario = "slots", From = 4 },
        new("nobody-calls-who-waits-for-a-key", 0, "src/Quorate.FrontDoors/Redis/RedisKeyspace.cs",
            "if (Blocked.HasAny) { Blocked.Wake(database, Encoding.Latin1.GetString(key)); }", "") { Scenario = "redis", From = 4 },
    ];
}
