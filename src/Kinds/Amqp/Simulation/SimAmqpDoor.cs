using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>The door of a queue keyspace, on every node of a cluster.</summary>
internal sealed class SimAmqpDoor
{
    public const long LongerThanLeaseMicros = (QueueLimits.LeaseMilliseconds + 4_000) * 1_000L;

    private const long AuditMicros = 200_000;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<SimAmqpLink> _links = [];
    private long _lastProposal;
    private LogIndex? _audited;
    private (Term? Term, long Since) _leadership;

    public SimAmqpDoor(SimCluster cluster, ShardId shard)
    {
        (Cluster, Shard) = (cluster, shard);
        Prng random = cluster.StreamFor($"queues {shard}");
        Servers = [.. cluster.Nodes.Select(node => new SimAmqpServer(this, node, random.Split((ulong)node.Index)))];
    }

    public SimCluster Cluster { get; }

    public ShardId Shard { get; }

    /// <summary>The servers, by the position of their node.</summary>
    public ImmutableArray<SimAmqpServer> Servers { get; }

    /// <summary>Picks a member that holds the keyspace. Returns null if the client cannot reach it.</summary>
    public SimAmqpServer? FindServer(int client, Prng random)
    {
        SimAmqpServer[] holders = [.. Servers.Where(one => one.Node.Core?.CanServe(Shard) == true)];
        SimAmqpServer? server = holders.Length == 0 ? null : holders[random.Below(holders.Length)];
        return server is not null && SimClientLink.CanOpen(Cluster, client, server.Node) ? server : null;
    }

    /// <summary>Connects to such a member.</summary>
    public SimAmqpLink? TryConnect(int client, Prng random)
    {
        if (FindServer(client, random) is not { } server) { return null; }
        _links.RemoveAll(static link => link.IsOver);
        _links.Add(new(Cluster, client, server, random));
        return _links[^1];
    }

    /// <summary>Audits the leader's rows five times a second from now on.</summary>
    public void StartAudits()
    {
        if (_audited is not null) { return; }
        _audited = LogIndex.Zero;
        Audit();
    }

    /// <summary>True if wrong wall clocks may have measured the time between two leaders, after this time.</summary>
    public bool MayHaveMisjudgedOutage(long since)
    {
        NoteLeadership();
        return (_leadership.Term is null || _leadership.Since > since)
            && (Cluster.MostClocksMayJump || Cluster.Nodes.Any(node => node.Clock.WallMillis != Cluster.Now / 1000));
    }

    /// <summary>Returns the microseconds by which a proposal is late. A few also arrive a second time.</summary>
    public long DrawDelay(ReadOnlyMemory<byte> command, Prng random)
    {
        if (random.Chance(1, 30))
        {
            byte[] copy = command.ToArray();
            Cluster.After(Draw(LongerThanLeaseMicros), () => Repeat(copy));
        }

        return random.Chance(1, 80) ? Draw(random.Chance(1, 10) ? LongerThanLeaseMicros : 1_000_000) : 0;

        long Draw(long longest)
        {
            long micros = random.Between(0, longest);
            _lastProposal = Math.Max(_lastProposal, Cluster.Now + micros);
            return micros;
        }
    }

    /// <summary>Runs a healed cluster until a new connection has done a task, which must succeed.</summary>
    public void Await(string what, Action<SimAmqpLink, Action> task)
    {
        Prng random = Cluster.StreamFor($"{what} at {Cluster.Now}");
        SimAmqpLink? link = TryConnect(Cluster.ClientLinks.NextClient(), random);
        bool isDone = false;
        if (link is not null) { task(link, () => isDone = true); }
        Cluster.RunUntil(_ => link?.IsOver != false, Patience);
        Cluster.Demand(isDone, SimCheck.Liveness, $"{what} fails on a healed cluster");
    }

    /// <summary>Lets the consumers finish, closes them, and waits until nothing changes by itself any more.</summary>
    public void Settle()
    {
        Cluster.RunTo(Math.Max(Cluster.Now, Math.Max(_lastProposal, Cluster.ClientLinks.LastArrival)));
        WaitWhile(RowAudit.FindUnsettled);
        foreach (SimAmqpLink link in _links.ToArray()) { link.Close(); }
        WaitWhile(view => RowAudit.FindUnsettled(view) ?? RowAudit.FindTemporary(view));
    }

    private void WaitWhile(Func<IReadView, string?> findWork)
    {
        long end = Cluster.Now + (long)Patience.TotalMicroseconds;
        while (Read(findWork, otherwise: "the keyspace has no leader") is { } work)
        {
            Cluster.Demand(Cluster.Now < end, SimCheck.Liveness, $"on a healed cluster, {work}");
            Cluster.RunTo(Cluster.Now + AuditMicros);
        }
    }

    private void NoteLeadership()
    {
        Term? term = Cluster.LeaderOf(Shard)?.Core?.StatusOf(Shard)?.Term;
        if (Cluster.Nodes.Any(node => node.Core?.StatusOf(Shard)?.Term > term)) { term = null; }
        if (term != _leadership.Term) { _leadership = (term, Cluster.Now); }
    }

    private void Audit()
    {
        NoteLeadership();
        _audited = Read(
            view =>
            {
                if (view.AppliedIndex != _audited) { new RowAudit(Cluster, view).Check(); }
                return view.AppliedIndex;
            },
            _audited);
        Cluster.After(AuditMicros, Audit);
    }

    // This stands for a first attempt that arrives after the door's retry, or after the end of its connection.
    private void Repeat(byte[] command)
    {
        if (command is not [var kind, ..] || !Enum.IsDefined((BatchKind)kind)) { return; }
        long id = BinaryPrimitives.ReadInt64LittleEndian(command.AsSpan(1));
        long number = BinaryPrimitives.ReadInt64LittleEndian(command.AsSpan(9));
        if (id != 0 && Read(IsPast, otherwise: false)) { Cluster.ProposeAtLeader(Shard, command); }

        bool IsPast(IReadView view) => QueueQueries.Connection(view, id) is { } connection
            ? connection.LastBatch >= number
            : Rows.Find(view, Rows.Key(RowKind.Head), Head.Read)?.LastId >= id;
    }

    /// <summary>Reads the state of the leader, if there is one.</summary>
    public T Read<T>(Func<IReadView, T> read, T otherwise)
    {
        if (Cluster.LeaderOf(Shard) is not { } leader) { return otherwise; }
        using (leader.Disk.SuspendFaults())
        {
            using IReadView? view = leader.Core!.OpenLocalView(Shard);
            return view is null ? otherwise : read(view);
        }
    }
}
