using System.Diagnostics;
using Quorate.Cli;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>The masters of a source at one moment: one server, or those of a Redis Cluster with their slots.</summary>
internal sealed class RedisLayout
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private readonly RedisServer[] _nodes; // Any of them can describe the cluster.
    private readonly Master?[] _slots;

    private RedisLayout(RedisServer[] nodes, Master?[] slots)
    {
        (_nodes, _slots) = (nodes, slots);
        Masters = IsCluster ? [.. slots.OfType<Master>().Select(static one => one.Server).Distinct()] : nodes;
    }

    /// <summary>The servers that have keys.</summary>
    public RedisServer[] Masters { get; }

    /// <summary>True for a Redis Cluster.</summary>
    public bool IsCluster => _slots.Length > 0;

    /// <summary>The only database that is copied; null for all.</summary>
    public int? Database => _nodes[0].Database;

    /// <summary>Finds all masters from the addresses that the user has given.</summary>
    /// <exception cref="CliException">The addresses are not of one cluster, or its slots are being moved.</exception>
    public static RedisLayout Discover(RedisServer[] given)
    {
        if (given.Length == 1) { return Read(given[0]).AwaitSettled(); }
        RedisLayout[] found = [.. ReadEach(given)];
        IEnumerable<string> ids = found[0].Ids;
        return found.All(one => one.Ids.Intersect(ids).Any())
            ? found[0].AwaitSettled()
            : throw new CliException(
                ExitCode.Usage,
                "--from has several addresses, but they are not nodes of one Redis Cluster. Name only one source.");
    }

    /// <summary>The master of a slot; null if it has none.</summary>
    public RedisServer? MasterOf(int slot) => IsCluster ? _slots[slot]?.Server : Masters[0];

    /// <summary>Asks for the current layout.</summary>
    /// <exception cref="IOException">No node answers.</exception>
    public RedisLayout Refresh() => IsCluster ? ReadEach(_nodes).First() : this;

    /// <summary>Finds the server that has taken the place of a master.</summary>
    public RedisServer SuccessorOf(RedisServer master) => !IsCluster
        ? master
        : Refresh().MasterOf(Array.FindIndex(_slots, one => one?.Server == master)) ?? master;

    /// <summary>True if each slot has the same master in both.</summary>
    public bool IsSameAs(RedisLayout other) =>
        _slots.Select(static one => one?.Id).SequenceEqual(other._slots.Select(static one => one?.Id));

    /// <summary>Refuses a source that is a replica without a master, because it may lack writes.</summary>
    /// <exception cref="CliException">It is one.</exception>
    public void DemandCurrent()
    {
        if (IsCluster) { return; }
        using var link = new RedisLink(Masters[0]);
        if (link.Do("INFO", "replication").ToString().Contains("master_link_status:down", StringComparison.Ordinal))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{Masters[0]} is a replica that has no connection to its master, so it may lack writes. Start again "
                + "with an empty keyspace and the master in --from. If the master is lost, run REPLICAOF NO ONE on "
                + "the replica first.");
        }
    }

    /// <summary>Waits until all masters answer, agree on the layout and move no slot, and returns it.</summary>
    /// <exception cref="CliException">That takes too long.</exception>
    public RedisLayout AwaitSettled()
    {
        if (!IsCluster) { return this; }
        for (var watch = Stopwatch.StartNew(); ; Thread.Sleep(Pause))
        {
            string problem = "its slots are being moved";
            try
            {
                RedisLayout now = Refresh();
                if (now.Masters.Length == 0) { problem = "it has no slots"; }
                else if (now.Masters.All(one => Read(one).IsSameAs(now) && !MovesSlots(one))) { return now; }
            }
            catch (IOException e)
            {
                problem = e.Message;
            }

            if (watch.Elapsed < MaxWait) { continue; }
            throw new CliException(
                ExitCode.Precondition,
                $"the source cluster is not stable: {problem}. When 'redis-cli --cluster check' passes, start again "
                + "with an empty keyspace");
        }
    }

    private IEnumerable<string> Ids => _slots.OfType<Master>().Select(static one => one.Id).Distinct();

    // It throws only if no node answers.
    private static IEnumerable<RedisLayout> ReadEach(RedisServer[] nodes)
    {
        int failures = 0;
        foreach (RedisServer node in nodes)
        {
            RedisLayout? layout = null;
            try
            {
                layout = Read(node);
            }
            catch (IOException) when (++failures < nodes.Length)
            {
                // Another node may answer.
            }

            if (layout is not null) { yield return layout; }
        }
    }

    private static RedisLayout Read(RedisServer asked)
    {
        using var link = new RedisLink(asked);
        link.Greet();
        if (!link.IsCluster()) { return new([asked], []); }
        var slots = new Master?[KeySlot.Count];
        var nodes = new List<RedisServer> { asked };
        foreach (RedisReply[] range in link.Demand("CLUSTER", "SLOTS").Items.Select(static one => one.Items))
        {
            RedisServer[] servers = [.. range.Skip(2).Select(node => asked with
            {
                Host = node.Items[0].ToString() is not ("" or "?") and var host ? host : asked.Host,
                Port = (int)node.Items[1].Integer,
            })];
            (int first, int last) = ((int)range[0].Integer, (int)range[1].Integer);
            string id = range[2].Items is [_, _, var name, ..] ? name.ToString() : servers[0].ToString();
            slots.AsSpan(first..(last + 1)).Fill(new Master(id, servers[0]));
            nodes.AddRange(servers);
        }

        return new([.. nodes.Distinct()], slots);
    }

    // A node lists only its own slots that are migrating or importing.
    private static bool MovesSlots(RedisServer master)
    {
        using var link = new RedisLink(master);
        string nodes = link.Demand("CLUSTER", "NODES").ToString();
        return nodes.Contains("->-", StringComparison.Ordinal) || nodes.Contains("-<-", StringComparison.Ordinal);
    }

    private sealed record Master(string Id, RedisServer Server);
}
