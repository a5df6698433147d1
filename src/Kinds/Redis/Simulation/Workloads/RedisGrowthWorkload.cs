using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Clients of a keyspace that is being converted. Each changes and renames a hash with rows, whose content it knows,
/// and scans for the keys that all have created.
/// </summary>
public sealed record RedisGrowthWorkload() : RedisWorkload("set")
{
    private const int Database = 9;
    private const int FewFields = 12;
    private const int ManyFields = 120; // Such a hash moves so slowly that writes meet its copy. It is never renamed.
    private const int ValueBytes = 70;
    private const int MaxKeys = 30;

    private readonly List<string> _keys = []; // Their creation was acknowledged.
    private int _hashes;
    private int _numbers;

    /// <inheritdoc/>
    public override string Name => "redis-growth";

    /// <inheritdoc/>
    public override void Start(SimCluster cluster, long end)
    {
        cluster.RedisOf(Shard).HasLateMaps = true;
        base.Start(cluster, end);
    }

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        var found = new SortedSet<string>(StringComparer.Ordinal);
        foreach (string key in _keys)
        {
            ReadEverywhere(cluster, ["GET", key], reply => _ = reply is not null && found.Add(key), Database);
        }

        NoteRead(cluster, "read", Name, null, Numbers(found.ToArray<object>()));
    }

    private protected override void Ask(Session session)
    {
        int choice = session.Random.Below(20);
        if (session.State is not Hash hash)
        {
            hash = new(NewName(), ++_hashes < 8 && _hashes % 2 == 1 ? ManyFields : FewFields);
            Write(session, hash, hash.Fields);
        }
        else if (choice < 2 && _keys.Count < MaxKeys) { CreateKey(session); }
        else if (choice < 3) { Scan(session, "0", [.. _keys]); }
        else if (choice < 4) { session.Send(_ => session.Idle(), ["SET", NewName(), "1", "PX", "2500"]); }
        else if (choice < 9 && hash.Fields == FewFields)
        {
            Change(session, hash, ["RENAME", hash.Name, hash.Name = NewName()]);
        }
        else if (choice is >= 9 and < 12) { Read(session, hash); }
        else if (choice is 12 or 13 && hash.Values.Count > 1)
        {
            string field = Text(session.Random.Below(hash.Fields));
            hash.Values.Remove(field);
            Change(session, hash, ["HDEL", hash.Name, field]);
        }
        else { Write(session, hash, fields: 4); }
    }

    // The session's other keys lie in database 0, where the end of the run waits for all TTLs.
    private static void Send(Session session, string[] command, Action<Answer> done) =>
        session.Send(answers => done(answers[1]), ["SELECT", Text(Database)], command, ["SELECT", "0"]);

    // After a failure, the client begins another hash.
    private static void Change(Session session, Hash hash, string[] command) => Send(session, command, answer =>
    {
        session.State = answer.Fate == Fate.Done ? hash : null;
        session.Idle();
    });

    private static void Read(Session session, Hash hash) => Send(session, ["HGETALL", hash.Name], answer =>
    {
        bool isRight = answer.Reply is not object?[] all || (all.Length == 2 * hash.Values.Count
            && all.Chunk(2).All(pair => Equals(hash.Values.GetValueOrDefault((string)pair[0]!), pair[1])));
        session.Cluster.Demand(isRight, SimCheck.Histories, $"{hash.Name} differs from what its client has written");
        session.Idle();
    });

    private static void Scan(Session session, string cursor, List<string> missing) =>
        Send(session, ["SCAN", cursor, "COUNT", "12"], answer =>
        {
            if (answer.Reply is object?[] and [string next, object?[] keys])
            {
                missing.RemoveAll(key => Array.IndexOf(keys, key) >= 0);
                if (next != "0")
                {
                    Scan(session, next, missing);
                    return;
                }

                session.Cluster.Demand(missing.Count == 0, SimCheck.Histories, $"a scan misses {missing.Count} keys");
            }

            session.Idle();
        });

    private string NewName() => $"g{Text(_numbers++)}";

    private void Write(Session session, Hash hash, int fields)
    {
        (Prng random, List<string> command) = (session.Random, ["HSET", hash.Name]);
        for (int i = 0; i < fields; i++)
        {
            string field = Text(random.Below(hash.Fields));
            command.AddRange(field, hash.Values[field] = Text(_numbers++).PadLeft(ValueBytes, '0'));
        }

        Change(session, hash, [.. command]);
    }

    private void CreateKey(Session session)
    {
        int key = _numbers++;
        HistoryOperation asked = session.Begin("add", Name, key);
        Send(session, ["SET", Text(key), "1"], answer =>
        {
            if (answer.Fate == Fate.Done)
            {
                _keys.Add(Text(key));
                session.Ok(asked);
            }
            else { session.NotDone(asked, answer.Fate); }

            session.Idle();
        });
    }

    private sealed class Hash(string name, int fields)
    {
        public int Fields => fields;

        public string Name { get; set; } = name;

        public Dictionary<string, string> Values { get; } = new(StringComparer.Ordinal);
    }
}
