using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>
/// Clients that read at every level, through whichever node they like, beside others that write. The simulator knows when each entry was committed at the latest, by its own
/// time, and demands of each answer that it is no older than it says, nor than its level allows. Each client is a session too, of which no answer may go back; one of them
/// deletes the sessions' keyspace now and then, and makes it anew.
/// </summary>
public sealed record LevelWorkload : SimWorkload
{
    private const string SessionKeyspace = "sessions";

    private static readonly long[] Ages = [20, 100, 500, 2_000];

    private readonly SortedDictionary<ShardId, AppliedTimes> _applied = [];
    private bool _isListening;
    private int _busy;
    private int _operations;
    private int _acknowledged;

    /// <summary>Mean milliseconds between an answer and the next question. Default: 20.</summary>
    public int ThinkMillis { get; init; } = 20;

    /// <summary>Reads out of 100 whose thread stands still for up to three seconds in their midst. Default: 5.</summary>
    public int HeldUpPercent { get; init; } = 5;

    /// <inheritdoc/>
    public override string Name => "levels";

    /// <summary>Empty: each answer is judged when it is given.</summary>
    public override History History { get; } = new() { Model = "register" };

    /// <inheritdoc/>
    public override int Operations => _operations;

    /// <inheritdoc/>
    public override int Acknowledged => _acknowledged;

    /// <inheritdoc/>
    public override bool IsIdle => _busy == 0;

    /// <summary>Answers that a node gave without asking others, and those that it asked for, by the level that was wanted.</summary>
    public SortedDictionary<ReadKind, (int Near, int Asked)> Answers { get; } = [];

    /// <inheritdoc/>
    public override void Start(SimCluster cluster, long end)
    {
        if (!_isListening)
        {
            _isListening = true;
            cluster.Applied += (shard, index) =>
            {
                if (!_applied.TryGetValue(shard, out AppliedTimes? times)) { _applied.Add(shard, times = new()); }
                times.Note(cluster.Now, index);
            };
        }

        Prng random = cluster.StreamFor($"{Name} at {cluster.Now}");
        for (int i = 0; i < Clients; i++) { Next(new Reader(cluster, end, cluster.ClientLinks.NextClient(), random.Split((ulong)i)) { IsOperator = i == 0 }); }
    }

    /// <summary>Deletes the sessions' keyspace: the last checks know only those that were there before the run.</summary>
    public override void Settle(SimCluster cluster)
    {
        long askAt = 0;
        cluster.RunUntil(
            c =>
            {
                if (c.Nodes.All(static node => node.Core is { } core && core.Keyspaces.Find(SessionKeyspace) is null)) { return true; }
                if (c.Now < askAt) { return false; }
                askAt = c.Now + 1_000_000;
                c.LeaderOf(c.Keeper)?.Do(core => SimCluster.Propose(core, new KvCommand.KeyspaceDelete(SessionKeyspace), static _ => { }));
                return false;
            },
            TimeSpan.FromSeconds(30));
    }

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
    }

    /// <inheritdoc/>
    public override void Check()
    {
    }

    private void Next(Reader reader) => reader.Cluster.After(reader.Random.Between(1_000, ThinkMillis * 2_000L), () =>
    {
        SimCluster cluster = reader.Cluster;
        if (cluster.Now >= reader.End) { return; }
        SimNode node = cluster.Nodes[reader.Random.Below(cluster.Nodes.Length)];
        if (node.Core is null || cluster.ClientLinks.Reaches?.Invoke(reader.Client, node.Index) == false)
        {
            Next(reader);
            return;
        }

        _busy++;
        _operations++;
        bool isOver = false;
        long connection = 0;
        Action end = () =>
        {
            cluster.Demand(!isOver, SimCheck.Answers, "a read was answered twice");
            isOver = true;
            node.HangUp(connection);
            _busy--;
            Next(reader);
        };
        connection = node.Connect(end);
        switch (reader.Random.Below(30))
        {
            case 0 when reader.IsOperator: MakeAnew(node, end); break;
            case < 4: Write(reader, node, end); break;
            case < 12: ReadInSession(reader, node, end); break;
            default: Read(reader, node, ShardId.First, AnyLevel(reader.Random), static (_, _) => { }, end); break;
        }
    });

    private static ReadLevel AnyLevel(Prng random) => random.Below(10) switch
    {
        0 => ReadLevel.Linearizable,
        1 => ReadLevel.Local,
        < 8 => ReadLevel.Bounded(TimeSpan.FromMilliseconds(Ages[random.Below(Ages.Length)])),
        _ => ReadLevel.BoundedEntries(random.Below(50)),
    };

    private static void MakeAnew(SimNode node, Action end) => node.Do(core => SimCluster.Propose(core, new KvCommand.KeyspaceDelete(SessionKeyspace), _ =>
        node.Later(1_000, () => node.Do(next => SimCluster.Propose(next, new KvCommand.KeyspaceCreate(SessionKeyspace, 0), _ => end())))));

    private void Write(Reader reader, SimNode node, Action end) => node.Do(core =>
    {
        if (core.Keyspaces.Find(SessionKeyspace) is not { } keyspace)
        {
            end();
            return;
        }

        var command = new ByteWriter();
        new KvCommand.Put("k"u8.ToArray(), new byte[reader.Random.Below(100)]).Encode(command);
        core.Propose(new Writing
        {
            Shard = keyspace.Shard,
            Command = command.ToArray(),
            Ended = revision =>
            {
                if (revision > 0) { _acknowledged++; }
                if (revision > 0 && keyspace.Shard.Value >= reader.Newest.Value) { reader.HasSeen(keyspace.Shard, revision); }
                end();
            },
        });
    });

    // As a door does: the name is looked up here, and what the token says is left to the node.
    private void ReadInSession(Reader reader, SimNode node, Action end)
    {
        if (node.Core!.Keyspaces.Find(SessionKeyspace) is not { } keyspace)
        {
            end();
            return;
        }

        SessionToken seen = reader.Seen;
        ReadLevel level = ReadLevel.Session(seen, static view => (ulong)KvQueries.CurrentRevision(view));
        Read(reader, node, keyspace.Shard, level, (shard, view) =>
        {
            long revision = KvQueries.CurrentRevision(view);
            reader.Cluster.Demand(
                seen.Seen.All(one => one.Shard.Value <= shard.Value && (one.Shard != shard || one.Position <= (ulong)revision)), SimCheck.Histories,
                $"a session that has seen {string.Join(", ", seen.Seen)} is shown revision {revision} of {shard} by member {node.Index + 1}");
            reader.HasSeen(shard, revision);
        }, end);
    }

    private void Read(Reader reader, SimNode node, ShardId shard, ReadLevel level, Action<ShardId, IReadView> look, Action end) => node.Read(_ =>
    {
        var thread = new SimReaderThread(node, shard);
        long heldUp = reader.Random.Between(0, reader.Random.Chance(HeldUpPercent, 100) ? 3_000_000 : 50);
        node.Later(heldUp, () => node.Read(core =>
        {
            if (level.Kind != ReadKind.Linearizable)
            {
                LocalRead near = core.ReadLocal(shard, level, thread);
                if (near.NeedsRenewal) { node.Later(100, () => node.Do(later => later.RenewReadProof(shard))); }
                if (near.View is { } view)
                {
                    Count(level.Kind, isNear: true);
                    Judge(reader, node, shard, level, near.Served, view, reader.Cluster.Now, look);
                }

                if (near.View is not null || level.Kind == ReadKind.Local)
                {
                    end();
                    return;
                }
            }

            node.Later(100, () => node.Do(later =>
            {
                long asked = reader.Cluster.Now;
                later.Read(new Reading
                {
                    Shard = shard,
                    Level = level,
                    Ended = (served, view) =>
                    {
                        if (view is not null)
                        {
                            Count(level.Kind, isNear: false);
                            Judge(reader, node, shard, level, served, view, asked, look);
                        }

                        end();
                    },
                });
            }));
        }));
    });

    private void Count(ReadKind level, bool isNear)
    {
        (int near, int asked) = Answers.GetValueOrDefault(level);
        Answers[level] = isNear ? (near + 1, asked) : (near, asked + 1);
    }

    // An answer must be what it says, and no less than was asked for.
    private void Judge(Reader reader, SimNode node, ShardId shard, ReadLevel level, ServedLevel served, IReadView view, long asked, Action<ShardId, IReadView> look)
    {
        using IReadView closing = view;
        SimCluster cluster = reader.Cluster;
        ulong applied = view.AppliedIndex.Value;
        AppliedTimes times = _applied.GetValueOrDefault(shard) ?? new();
        ulong least = served.Kind switch
        {
            ReadKind.Linearizable => times.Before(asked),
            ReadKind.Bounded => times.Before(cluster.Now - (served.Staleness * 1_000)),
            ReadKind.BoundedEntries => times.Before(cluster.Now - 1_000_000) is var known && known > (ulong)served.Staleness ? known - (ulong)served.Staleness : 0,
            _ => 0,
        };
        bool isEnough = served.Kind == ReadKind.Linearizable || (served.Kind == level.Kind && served.Staleness <= level.MaxStaleness);
        cluster.Trace(node.Index, "read", applied, $"{level.Kind} {level.MaxStaleness} of {shard}: {served.Kind} {served.Staleness}, entry {applied}");
        cluster.Demand(isEnough, SimCheck.Histories, $"a read of member {node.Index + 1} at {level.Kind} {level.MaxStaleness} was given {served.Kind} {served.Staleness}");
        cluster.Demand(
            applied >= least, SimCheck.Histories,
            $"member {node.Index + 1} says {served.Kind} {served.Staleness} of a view of {shard} at entry {applied}, which must have entry {least}");
        look(shard, view);
    }

    private sealed class Reader(SimCluster cluster, long end, int client, Prng random)
    {
        public SimCluster Cluster { get; } = cluster;

        public long End { get; } = end;

        public int Client { get; } = client;

        public Prng Random { get; } = random;

        public bool IsOperator { get; init; }

        public SessionToken Seen { get; private set; } = SessionToken.Empty;

        public ShardId Newest { get; private set; }

        public void HasSeen(ShardId shard, long revision)
        {
            Seen = Seen.With(shard, (ulong)revision);
            Newest = new(Math.Max(Newest.Value, shard.Value));
        }
    }

    private sealed class Writing : ProposeRequest
    {
        public required Action<long> Ended { get; init; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
        {
            SpentCommand.Spoil(this);
            Ended(outcome == RequestOutcome.Done && KvReply.TryDecode(reply.ToArray(), out KvReply? answer) && answer is KvReply.Put put ? put.Revision : 0);
        }
    }

    private sealed class Reading : ReadRequest
    {
        public required Action<ServedLevel, IReadView?> Ended { get; init; }

        public override void Complete(RequestOutcome outcome, IReadView? view) => Ended(Served, view);
    }
}
