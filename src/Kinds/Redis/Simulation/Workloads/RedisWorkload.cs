using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Clients of the Redis door: each sends commands through a connection of its own, alone or many at once, and takes another node when that ends. What they asked and heard goes to a
/// model.
/// </summary>
public abstract record RedisWorkload : SimWorkload
{
    private static readonly TimeSpan LongestLife = TimeSpan.FromSeconds(3); // Of a key.

    private static readonly TimeSpan CalmSpan = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan EndsWithin = TimeSpan.FromSeconds(20); // Far more than a door waits for locks.

    private int[]? _calmNodes; // While every command must end: the positions of the nodes that the clients use.
    private int _busy;
    private int _processes;

    private protected RedisWorkload(string model) => History = new() { Model = model };

    /// <summary>The keyspace's shard. Default: the first that is made.</summary>
    public ShardId Shard { get; init; } = new(2);

    /// <summary>Mean milliseconds between an answer and the next question. Default: 60.</summary>
    public int ThinkMillis { get; init; } = 60;

    /// <summary>Longest time that a client waits for replies; the shortest is a tenth. Default: 5 s.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Milliseconds by which a key may end early or late, because a node must ask for the time.</summary>
    public int ClockErrorMillis { get; init; }

    /// <summary>True if the run has no faults, so that every command must end from the start.</summary>
    public bool HasNoFaults { get; init; }

    // The slack of a deadline covers the longest tick that a server can have, and some runs have longer ticks.
    private protected long MaxEarlyMillis(SimCluster cluster) =>
        ClockErrorMillis + Math.Max(0, cluster.Options.TickMilliseconds - Expiry.Slack);

    /// <inheritdoc/>
    public override History History { get; }

    /// <inheritdoc/>
    public override int Operations => History.Operations.Count(static o => o.Outcome != HistoryOutcome.Failed);

    /// <inheritdoc/>
    public override int Acknowledged => History.Operations.Count(static o => o.Outcome == HistoryOutcome.Ok && o.Function is not ("read" or "rest" or "drain"));

    /// <inheritdoc/>
    public override bool IsIdle => _busy == 0;

    /// <summary>True if its commands use several slots. They meet late reads, and must end after healing.</summary>
    private protected virtual bool CrossesSlots => false;

    /// <inheritdoc/>
    public override void Start(SimCluster cluster, long end)
    {
        Prng random = cluster.StreamFor($"{Name} of {Shard} at {cluster.Now}");
        if (HasNoFaults) { _calmNodes ??= PositionsIn(cluster); }
        else if (CrossesSlots) { cluster.RedisOf(Shard).HasLateReads = true; }
        for (int i = 0; i < Clients; i++) { new Session(this, cluster, end, random.Split((ulong)i)).Go(); }
    }

    /// <inheritdoc/>
    public override void Check()
    {
        Verdict verdict = Models.Find(History.Model!)!.Check(History, new());
        if (!verdict.IsLegal) { throw new SimulationException(SimCheck.Histories, $"{Name}: {verdict.Explanation}"); }
    }

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster)
    {
        if (CrossesSlots) { RunCalmly(cluster); }
        TimeSpan within = LongestLife + TimeSpan.FromSeconds(10);
        if (cluster.MostClocksMayJump)
        {
            // As in Redis, a key outlives its TTL if the date has gone back since it was set.
            long end = cluster.Now + (long)within.TotalMicroseconds;
            cluster.RunUntil(_ => ExpiringKeys(cluster) == 0 || cluster.Now >= end, 2 * within);
            if (ExpiringKeys(cluster) != 0) { ClockJumps.SetAllAhead(cluster); }
        }

        // Keys expire without a client's help, soon after their time.
        cluster.RunUntil(_ => ExpiringKeys(cluster) == 0, within);
    }

    /// <summary>Does the next operation; ends with <see cref="Session.Idle"/>.</summary>
    private protected abstract void Ask(Session session);

    /// <summary>Asks the state of each member of the shard alone, at one moment, when all agree.</summary>
    private protected void ReadEverywhere(SimCluster cluster, string[] command, Action<object?> take, int database = 0)
    {
        ShardId shard = cluster.LeaderOf(Shard)!.Core!.Keyspaces.Find(Shard)!.ShardOf(KeySlot.Of(Encoding.Latin1.GetBytes(command[1])));
        foreach (SimNode node in MembersOf(cluster, shard))
        {
            if (node.Core?.OpenLocalView(shard) is not { } view) { continue; }
            using (view)
            {
                var words = new Arguments();
                words.Set([.. command.Select(Encoding.Latin1.GetBytes)]);
                var bytes = new ByteWriter();
                new StructureReader(view, clock: 0, unixTime: 0, seed: 0).Run(database, words, new ReplyWriter(bytes));
                int at = 0;
                Invariant.Holds(SimReply.TryRead(bytes.Written, ref at, out object? reply), $"{command[0]} has no whole reply");
                take(reply);
            }
        }
    }

    /// <summary>Runs the clients on a healed cluster, where every command must succeed.</summary>
    private protected void RunCalmly(SimCluster cluster)
    {
        WaitForSlowedJobs(cluster);
        _calmNodes = PositionsIn(cluster);
        cluster.Run(CalmSpan, this);
        _calmNodes = null;
        cluster.Transactions?.Drain(EndsWithin);
    }

    /// <summary>Lets slowed jobs end, because a replica refuses writes while its flush is far behind.</summary>
    private protected static void WaitForSlowedJobs(SimCluster cluster) =>
        cluster.RunUntil(static c => !c.Nodes.Any(static node => node.HasSlowedJob), TimeSpan.FromMinutes(2));

    private int[] PositionsIn(SimCluster cluster) => [.. MembersOf(cluster, Shard).Select(static node => node.Index)];

    // -1: nobody can tell now.
    private long ExpiringKeys(SimCluster cluster)
    {
        long count = 0;
        foreach (ShardId shard in cluster.LeaderOf(Shard)?.Core?.Keyspaces.Find(Shard)?.Shards ?? [Shard])
        {
            if (cluster.LeaderOf(shard)?.Core?.OpenLocalView(shard) is not { } view) { return -1; }
            using (view)
            {
                var reader = new StructureReader(view, clock: 0, unixTime: 0, seed: 0);
                count += reader.CountOf(0).Expiring + (reader.IsFlushing ? 1 : 0); // Timers remove both.
            }
        }

        return count;
    }

    /// <summary>The nodes that have a replica and can serve.</summary>
    private protected static IEnumerable<SimNode> MembersOf(SimCluster cluster, ShardId shard)
    {
        ShardStatus? status = cluster.LeaderOf(shard)?.Core?.StatusOf(shard);
        NodeId[] members = [.. status?.Members.Select(static member => member.Node) ?? []];
        return cluster.Nodes.Where(node => members.Contains(node.Id) && !node.IsLost);
    }

    /// <summary>Notes a read that began and ended now.</summary>
    private protected void NoteRead(SimCluster cluster, string function, string? key, JsonNode? argument, JsonNode? value, params ReadOnlySpan<(string, JsonNode?)> more)
    {
        int process = _processes++;
        History.Add(HistoryEvent.Create(process, HistoryEventType.Invoke, function, cluster.Now, key, argument));
        History.Add(
            HistoryEvent.Create(process, HistoryEventType.Ok, function, cluster.Now, key, value, extraFields: more));
    }

    /// <summary>Notes what may happen from a time on, without anybody's doing, and is never heard of.</summary>
    private protected void NoteUnanswered(string function, string key, long from) =>
        History.Add(HistoryEvent.Create(_processes++, HistoryEventType.Invoke, function, from, key));

    private protected static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private protected static int Number(object? text) => int.Parse((string)text!, CultureInfo.InvariantCulture);

    private protected static JsonArray Numbers(object? list) => new([.. ((object?[])list!).Select(static item => JsonValue.Create(Number(item)))]);

    /// <summary>One client.</summary>
    private protected sealed class Session
    {
        private readonly RedisWorkload _workload;
        private readonly SimRedisClient _client;
        private readonly long _end;
        private int _process;

        public Session(RedisWorkload workload, SimCluster cluster, long end, Prng random)
        {
            _workload = workload;
            Cluster = cluster;
            Random = random;
            int? endpoint = workload._calmNodes is { } nodes ? nodes[random.Below(nodes.Length)] : null;
            _client = new SimRedisClient(cluster.RedisOf(workload.Shard), random.Split(1), endpoint);
            _end = end;
            _process = workload._processes++;
        }

        public SimCluster Cluster { get; }

        public Prng Random { get; }

        /// <summary>What the workload keeps of it between operations.</summary>
        public object? State { get; set; }

        /// <summary>True if what it has told its connection (WATCH) still holds.</summary>
        public bool IsConnected => _client.IsConnected;

        private bool MustEnd => _workload._calmNodes is not null;

        /// <summary>Thinks, then asks the next question.</summary>
        public void Go() => Cluster.After(Random.Between(1_000, _workload.ThinkMillis * 2_000L), () =>
        {
            if (Cluster.Now >= _end) { return; }
            _workload._busy++;
            _workload.Ask(this);
        });

        /// <summary>The operation is over.</summary>
        public void Idle()
        {
            _workload._busy--;
            Go();
        }

        /// <summary>Notes what it asks. Several at once are processes of their own.</summary>
        public HistoryOperation Begin(string function, string? key, JsonNode? value = null, bool alone = false, params ReadOnlySpan<(string, JsonNode?)> more)
        {
            int process = alone ? _workload._processes++ : _process;
            _workload.History.Add(HistoryEvent.Create(process, HistoryEventType.Invoke, function, Cluster.Now, key, value, extraFields: more));
            return _workload.History.Operations[^1];
        }

        /// <summary>It happened.</summary>
        public void Ok(HistoryOperation asked, JsonNode? value = null, params ReadOnlySpan<(string, JsonNode?)> more) => End(asked, HistoryEventType.Ok, value, more);

        /// <summary>It certainly had no effect.</summary>
        public void Refused(HistoryOperation asked) => End(asked, HistoryEventType.Fail, null);

        /// <summary>It was refused, or nobody knows whether it happened.</summary>
        public void NotDone(HistoryOperation asked, Fate fate) => End(asked, fate == Fate.Unknown ? HistoryEventType.Info : HistoryEventType.Fail, null);

        /// <summary>Sends commands together, and takes their replies; see <see cref="SimRedisClient.Send"/>.</summary>
        /// <param name="done">Takes an answer for each command.</param>
        /// <param name="commands">Their words.</param>
        public void Send(Action<Answer[]> done, params string[][] commands)
        {
            long most = (long)_workload.Patience.TotalMicroseconds;
            long patience = MustEnd ? (long)EndsWithin.TotalMicroseconds : Random.Between(most / 10, most);
            _client.Send(
                commands, patience, replies => done([.. commands.Select((command, i) => Judge(command, replies, i))]));
        }

        private Answer Judge(string[] command, IReadOnlyList<object?>? replies, int index)
        {
            Cluster.Demand(!MustEnd || replies?.Count > index, SimCheck.Liveness, $"{command[0]} has got no reply");
            if (replies is null) { return new(Fate.Refused, null); }
            if (index >= replies.Count) { return new(Fate.Unknown, null); }
            if (replies[index] is not SimRedisError error) { return new(Fate.Done, replies[index]); }
            if (command[0] == "RENAME" && error.Text == "ERR no such key") { return new(Fate.Refused, null); }
            Cluster.Demand(error.IsRefusal, SimCheck.Answers, $"{string.Join(' ', command)} is answered {error.Text}");

            // Some seeds let so few reads wait that even a GET overloads a healthy member. In others, flushing the
            // waiting memtables, with two jobs for each, can take longer than a write may wait.
            SimOptions options = Cluster.Options;
            bool flushesSlowly = 2L * options.Engine.MaxWaitingMemTables * options.MaxJobMicros
                > 1000L * options.RequestTicks * options.TickMilliseconds;
            bool isOverloaded = (options.MaxWaitingReads < 10 || flushesSlowly)
                && error.Text.StartsWith("TRYAGAIN too many", StringComparison.Ordinal);

            // Others have so short a queue of writes that a large draft never fits.
            isOverloaded |= Cluster.Transactions is { HasSentOversized: true }
                && error.Text.StartsWith("NOREPLICAS", StringComparison.Ordinal);
            Cluster.Demand(
                !MustEnd || isOverloaded, SimCheck.Liveness,
                $"on a healthy cluster, {command[0]} has got {error.Text}");
            return new(Fate.Refused, null);
        }

        private void End(HistoryOperation asked, HistoryEventType type, JsonNode? value, params ReadOnlySpan<(string, JsonNode?)> more)
        {
            _workload.History.Add(HistoryEvent.Create(asked.Process, type, asked.Function, Cluster.Now, value: value, extraFields: more));
            if (type == HistoryEventType.Info && asked.Process == _process) { _process = _workload._processes++; }
        }
    }

    /// <summary>What became of a command.</summary>
    private protected enum Fate
    {
        /// <summary>It was done, and answered.</summary>
        Done,

        /// <summary>It was not done, and never will be.</summary>
        Refused,

        /// <summary>Nobody knows.</summary>
        Unknown,
    }

    /// <summary>The answer to a command.</summary>
    private protected readonly record struct Answer(Fate Fate, object? Reply);
}
