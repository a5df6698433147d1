namespace Quorate.Raft;

/// <summary>Timers and limits of a Raft replica. Read once, when the replica starts.</summary>
public sealed record RaftOptions
{
    /// <summary>The number of ticks between the leader's heartbeats. Default: 1.</summary>
    public int HeartbeatTicks { get; init; } = 1;

    /// <summary>
    /// The minimum election timeout n, in ticks. Each actual timeout is random in [n, 2n). Default: 10.
    /// </summary>
    public int ElectionTicks { get; init; } = 10; // Ten heartbeats, as etcd-io/raft advises in Config.ElectionTick.

    /// <summary>
    /// The maximum payload size of one AppendEntries. A larger entry is sent alone. Default: 1 MiB, as in etcd.
    /// </summary>
    public int MaxAppendBytes { get; init; } = 1024 * 1024;

    /// <summary>The maximum number of AppendEntries in flight to one follower. Default: 512, as in etcd.</summary>
    public int MaxInflightMessages { get; init; } = 512;

    /// <summary>
    /// The maximum payload size in flight to one follower. Default: 8 MiB, which is eight full messages.
    /// </summary>
    public long MaxInflightBytes { get; init; } = 8L * 1024 * 1024;

    /// <summary>The size of uncommitted entries above which the leader rejects proposals. Default: 64 MiB.</summary>
    public long MaxUncommittedBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The maximum payload size of the committed entries in one Ready, so that each apply step stays short. A larger
    /// entry is returned alone. Default: 1 MiB.
    /// </summary>
    public long MaxCommittedBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// Whether a replica must win a pre-vote before it increments its term (Ongaro's Raft thesis, 9.6). Default: true.
    /// </summary>
    public bool PreVote { get; init; } = true;

    /// <summary>
    /// Whether a leader steps down if no quorum responds within an election timeout (thesis, 6.2). This option also
    /// makes a replica ignore vote requests while it hears from a leader (thesis, 4.2.3). Default: true.
    /// </summary>
    public bool CheckQuorum { get; init; } = true;

    /// <summary>Returns an error message for each invalid option.</summary>
    public IEnumerable<string> Validate()
    {
        if (HeartbeatTicks < 1) { yield return $"raft.heartbeatTicks is {HeartbeatTicks}; the least is 1."; }
        if (MaxAppendBytes < 4096) { yield return $"raft.maxAppendBytes is {MaxAppendBytes}; the least is 4096."; }
        if (MaxInflightMessages < 1) { yield return $"raft.maxInflightMessages is {MaxInflightMessages}; the least is 1."; }
        if (MaxInflightBytes < MaxAppendBytes)
        {
            yield return $"raft.maxInflightBytes is {MaxInflightBytes}; the least is raft.maxAppendBytes, {MaxAppendBytes}.";
        }

        if (ElectionTicks / 3 < HeartbeatTicks)
        {
            yield return $"raft.electionTicks is {ElectionTicks}; the least is {3L * HeartbeatTicks}, three " +
                "heartbeats, so that a single lost heartbeat does not start an election.";
        }
    }
}
