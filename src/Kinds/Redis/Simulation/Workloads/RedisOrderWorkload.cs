using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Pipelines that create keys in all shards, and read, list, scan and count the newest ones.
/// <see cref="OneRedisModel"/> judges their order.
/// </summary>
public sealed record RedisOrderWorkload() : RedisWorkload("set")
{
    private const int Database = 1; // No other workload has keys there, or in the next one.
    private const int FamilySize = 50; // The keys that one pattern matches.
    private const int RecentKeys = 12;
    private const int Partners = 5;

    private readonly List<OrderedCall> _calls = [];
    private readonly HashSet<int> _stored = [];
    private int _keys;
    private int _flushes;

    /// <inheritdoc/>
    public override string Name => "redis-order";

    /// <summary>True if the keyspace begins with one shard, where a cursor stands for no slot.</summary>
    public bool ScansFromStart { get; init; }

    private protected override bool CrossesSlots => true;

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        foreach (int key in Enumerable.Range(0, _keys))
        {
            ReadEverywhere(cluster, ["GET", NameOf(key)], reply => _ = reply is not null && _stored.Add(key), Database);
        }

        NoteRead(cluster, "read", Name, null, new JsonArray([.. _stored.Order().Select(key => JsonValue.Create(key))]));
    }

    /// <inheritdoc/>
    public override void Check()
    {
        base.Check();
        OneRedisModel.Check(_calls, _stored);
    }

    private protected override void Ask(Session session)
    {
        Prng random = session.Random;
        var partners = (Session[])(session.State ??= Enumerable.Range(2, Partners)
            .Select(i => new Session(this, session.Cluster, end: 0, random.Split((ulong)i))).ToArray());
        Session partner = partners[0];
        switch (random.Below(40))
        {
            case 0:
                Flush(session);
                break;
            case < 4:
                Burst(session, partners);
                break;
            case < 12:
                Race(session, partner);
                break;
            case < 20:
                OrderedCall write = SetTwo();
                OrderedCall scan = Scan(write.Writes[random.Below(2)]);

                // The model takes a reply and a request of the same microsecond to be concurrent.
                Send(session, [write], () => session.Cluster.After(1, () => Send(partner, [scan], session.Idle)));
                break;
            default:
                Send(session, [.. Enumerable.Range(0, 1 + random.Below(7)).Select(_ => NewCall(random))], session.Idle);
                break;
        }
    }

    // Each client creates a key and looks for the other's. At least one must find it.
    private void Race(Session one, Session other)
    {
        (OrderedCall first, OrderedCall second, int left) = (Set(), Set(), 2);
        Send(one, [first, Get(second.Writes[0])], End);
        Send(other, [second, Get(first.Writes[0])], End);

        void End()
        {
            if (--left == 0) { one.Idle(); }
        }
    }

    // Pipelines that reach one member together share a commit. The client reads their keys meanwhile.
    private void Burst(Session reader, Session[] writers)
    {
        (Prng random, int first, int left) = (reader.Random, _keys, writers.Length + 1);
        foreach (Session writer in writers)
        {
            Send(writer, [.. Enumerable.Range(0, 3 + random.Below(3)).Select(_ => Set())], End);
        }

        int[] keys = [.. Enumerable.Range(0, 4).Select(_ => first + random.Below(_keys - first)).OrderDescending()];
        OrderedCall[] reads = random.Chance(1, 2) ? [GetAll(keys)] : [.. keys.Select(Get)];
        reader.Cluster.After(random.Between(1, 200_000), () => Send(reader, reads, End));

        void End()
        {
            if (--left == 0) { reader.Idle(); }
        }
    }

    private void Send(Session session, OrderedCall[] calls, Action done)
    {
        var adds = new Queue<HistoryOperation>();
        foreach ((int i, OrderedCall call) in calls.Index())
        {
            (call.SentAt, call.Previous) = (session.Cluster.Now, i > 0 ? calls[i - 1] : null);
            foreach (int key in call.Writes) { adds.Enqueue(session.Begin("add", Name, key, alone: true)); }
        }

        _calls.AddRange(calls);
        session.Send(Take, [["SELECT", Text(Database)], .. calls.SelectMany(static call => call.Commands)]);

        void Take(Answer[] answers)
        {
            int last = 0;
            foreach (OrderedCall call in calls)
            {
                (Fate fate, object? reply) = answers[last += call.Commands.Length];
                foreach (int _ in call.Writes)
                {
                    if (fate == Fate.Done) { session.Ok(adds.Dequeue()); }
                    else { session.NotDone(adds.Dequeue(), fate); }
                }

                if (fate != Fate.Done) { continue; }
                call.AnsweredAt = session.Cluster.Now;
                call.Parse?.Invoke(call, reply);
            }

            done();
        }
    }

    private static string NameOf(int key) => $"o{Text(key / FamilySize)}.{Text(key)}";

    private static string PatternOf(int key) => $"o{Text(key / FamilySize)}.*";

    private static int SlotOf(int key) => KeySlot.Of(Encoding.ASCII.GetBytes(NameOf(key)));

    private static IEnumerable<(int Key, bool Exists)> FamilyIn(int key, object? names) => Enumerable
        .Range(key - (key % FamilySize), FamilySize).Select(one => (one, ((object?[])names!).Contains(NameOf(one))));

    // A page may have keys that were created while it was read, so only those that it lacks count.
    private OrderedCall Scan(int key) => Scan(key, ScansFromStart ? 0 : SlotOf(key));

    private static OrderedCall Scan(int key, int slot) =>
        new(["SCAN", Text(CommandSlot.CursorAt(slot)), "MATCH", PatternOf(key), "COUNT", "1000"])
        {
            Parse = (call, reply) =>
            {
                object?[] page = (object?[])reply!;
                int end = page[0] is "0" ? KeySlot.Count : CommandSlot.OfCursor(Encoding.ASCII.GetBytes($"{page[0]}"));
                call.Reads.AddRange(FamilyIn(key, page[1])
                    .Where(one => !one.Exists && SlotOf(one.Key) >= slot && SlotOf(one.Key) < end));
            },
        };

    private static OrderedCall Get(int key) =>
        new(["GET", NameOf(key)]) { Parse = (call, reply) => call.Reads.Add((key, reply is not null)) };

    private static OrderedCall GetAll(int[] keys) => new(["MGET", .. keys.Select(NameOf)])
    {
        Parse = (call, reply) =>
            call.Reads.AddRange(keys.Zip((object?[])reply!, static (key, value) => (key, value is not null))),
    };

    private OrderedCall Set() => new(["SET", NameOf(_keys), "1"]) { Writes = [_keys++] };

    private OrderedCall SetTwo() =>
        new(["MSET", NameOf(_keys), "1", NameOf(_keys + 1), "1"]) { Writes = [_keys++, _keys++] };

    private OrderedCall NewCall(Prng random)
    {
        // A read may also name a key that a later call creates.
        int read = Math.Max(0, _keys + 2 - random.Below(RecentKeys));
        (string one, string other) = (NameOf(_keys), NameOf(_keys + 1));
        return random.Below(40) switch
        {
            < 13 => Set(),
            < 16 => SetTwo(),
            < 17 => new(["EVAL", "return redis.call('incr', ARGV[1])", "1", other, one]) { Writes = [_keys++] },
            < 19 => new(["MULTI"], ["INCR", one], ["EXEC"]) { Writes = [_keys++] },
            < 21 => new(["MULTI"], ["GET", NameOf(read)], ["INCR", one], ["EXEC"])
            {
                Writes = [_keys++],
                Parse = (call, reply) => call.Reads.Add((read, reply is object?[] and [not null, _])),
            },
            < 32 => Get(read),
            < 38 => Scan(read),
            < 39 => new(["DBSIZE"]) { Parse = static (call, reply) => call.Count = (long)reply! },
            _ => new(["KEYS", PatternOf(read)]) { Parse = (call, reply) => call.Reads.AddRange(FamilyIn(read, reply)) },
        };
    }

    private void Flush(Session session)
    {
        string[] keys = [.. Enumerable.Range(0, 8).Select(i => $"f{Text(_flushes)}.{Text(i)}")];
        _flushes++;
        session.Send(
            answers =>
            {
                session.Cluster.Demand(
                    answers is not [.., { Fate: Fate.Done }, { Reply: long and > 0 }], SimCheck.Histories,
                    $"a key has outlived the FLUSHDB after {keys[0]}");
                session.Idle();
            },
            [
                ["SELECT", Text(Database + 1)], .. keys.Select(static key => new[] { "SET", key, "1" }), ["FLUSHDB"],
                ["EXISTS", .. keys],
            ]);
    }
}
