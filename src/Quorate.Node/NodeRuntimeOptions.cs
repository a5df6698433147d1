using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>The settings of a running node. They are read once, when the node starts.</summary>
public sealed record NodeRuntimeOptions
{
    /// <summary>
    /// The node's data directory, which is created if it does not exist. Only one node may use the directory.
    /// </summary>
    public required string DataDirectory { get; init; }

    /// <summary>The master keys that encrypt the data directory. Default: null, which means no encryption.</summary>
    public MasterKeys? EncryptionKeys { get; init; }

    /// <inheritdoc cref="INodeClient.AllowsUnencryptedSnapshots"/>
    public bool AllowsUnencryptedSnapshots { get; init; }

    /// <summary>The node's identity and the settings of its core.</summary>
    public required NodeConfig Node { get; init; }

    /// <summary>The listeners, timeouts and limits of the links to other nodes.</summary>
    public required PeerOptions Peer { get; init; }

    /// <summary>The addresses of the other nodes. An entry for this node is ignored.</summary>
    public ImmutableArray<PeerAddress> Peers { get; init; } = [];

    /// <summary>
    /// The number of threads for flushes, compactions and snapshot files. One additional thread is reserved for the
    /// cluster's metadata and the keyspace <c>default</c>. Default: half of the processors, from 2 to 8, but fewer if
    /// memory is short.
    /// </summary>
    public int JobThreads { get; init; } = ServerThreads.JobThreadCount;

    /// <summary>
    /// Compactions are throttled while the mean fsync latency of the write-ahead log exceeds this target. Default: 10
    /// ms, which is more than a suitable disk needs. A target of 0 disables the throttling.
    /// </summary>
    public TimeSpan SyncTarget { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// The maximum number of requests that wait for one event loop. Further requests are refused as TooBusy. Default:
    /// 100,000.
    /// </summary>
    public int MaxInboxRequests { get; init; } = 100_000;

    /// <summary>
    /// The maximum total size of the requests that wait for one event loop. Further requests are refused as TooBusy.
    /// Default: 64 MiB.
    /// </summary>
    public long MaxInboxBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The maximum size of one command. Default: 32 MiB. The protocol servers have lower limits of their own.
    /// </summary>
    public int MaxCommandBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// Most commands are refused while the disk's free space is below this reserve. The reserve is capped at a tenth of
    /// the disk's size. Default: 256 MiB, which is room for several log segments and a flush. A reserve of 0 disables
    /// the check.
    /// </summary>
    public long ReserveBytes { get; init; } = 256L * 1024 * 1024;

    /// <summary>
    /// For benchmarks: each event loop sleeps for this multiple of the CPU time that it has used. A machine with few
    /// processors can then measure how throughput scales with the number of loops. Default: 0.
    /// </summary>
    internal int LoopSlowdown { get; init; }

    /// <summary>
    /// The time limit for a graceful stop: transferring leaderships, finishing jobs and closing files. Default: 10 s.
    /// </summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Returns a message for the operator about each invalid option.</summary>
    public IEnumerable<string> Problems()
    {
        if (string.IsNullOrWhiteSpace(DataDirectory)) { yield return "dataDirectory is empty; it must name a directory."; }
        if (Node.Node == NodeId.None) { yield return "node.id is 0; it must be any other number."; }
        if (Node.Cluster.Value == 0) { yield return "cluster.id is 0; it must be any other number."; }
        if (Node.TickMilliseconds is < 1 or > 1000)
        {
            yield return $"node.tickMilliseconds is {Node.TickMilliseconds}; it must be from 1 to 1000.";
        }

        if (Node.Loops is < 1 or > NodeConfig.MaxLoops)
        {
            yield return $"node.loops is {Node.Loops}; it must be from 1 to {NodeConfig.MaxLoops}.";
        }

        if (JobThreads is < 1 or > 64) { yield return $"jobThreads is {JobThreads}; it must be from 1 to 64."; }
        if (MaxInboxRequests < 1) { yield return $"maxInboxRequests is {MaxInboxRequests}; the minimum is 1."; }
        if (MaxInboxBytes < 64 * 1024) { yield return $"maxInboxBytes is {MaxInboxBytes}; the minimum is 65536."; }
        if (MaxCommandBytes < 1024 || MaxCommandBytes > Peer.MaxFrameBytes / 2)
        {
            yield return $"maxCommandBytes is {MaxCommandBytes}; it must be from 1024 to half of peer.maxFrameBytes, {Peer.MaxFrameBytes}.";
        }

        if (SyncTarget < TimeSpan.Zero || SyncTarget > TimeSpan.FromMinutes(1)) { yield return $"syncTarget is {SyncTarget}; it must be from 0 to 1 minute."; }
        if (ReserveBytes < 0) { yield return $"reserveBytes is {ReserveBytes}; the minimum is 0."; }
        if (StopTimeout < TimeSpan.Zero || StopTimeout > TimeSpan.FromHours(1))
        {
            yield return $"stopTimeout is {StopTimeout}; it must be from 0 to 1 hour.";
        }

        foreach (string problem in Node.Raft.Validate().Concat(Node.Wal.Problems()).Concat(Peer.Problems()).Concat(PeerProblems()))
        {
            yield return problem;
        }
    }

    private IEnumerable<string> PeerProblems()
    {
        foreach (IGrouping<NodeId, PeerAddress> same in Peers.GroupBy(static peer => peer.Node))
        {
            if (same.Count() > 1) { yield return $"peers lists {same.Key} {same.Count()} times; once is enough."; }
        }

        foreach (PeerAddress peer in Peers)
        {
            if (peer.Node == NodeId.None) { yield return $"peers lists {peer.Host}:{peer.Port} without a member ID."; }
            if (string.IsNullOrWhiteSpace(peer.Host)) { yield return $"peers lists {peer.Node} without a host."; }
            if (peer.Port is < 1 or > 65535) { yield return $"peers lists {peer.Node} with port {peer.Port}; it must be from 1 to 65535."; }
        }
    }
}
