using System.Collections.Immutable;
using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Starts the first election of a new group without waiting for an election timeout. One of the initial voters requests
/// pre-votes repeatedly, until a quorum has created its replicas and responds. If that voter is down, the other voters
/// campaign after their usual election timeouts.
/// </summary>
internal sealed class FirstElections(ShardLoop loop)
{
    private readonly List<(Replica Replica, long CreatedTick)> _waiting = [];

    /// <summary>Registers a replica that was just created as one of its group's initial voters.</summary>
    public void Add(Replica replica, ImmutableArray<ReplicaLocation> voters)
    {
        // The choice of the campaigning voter depends on the shard ID, so that the leaders are spread over the nodes.
        if (voters[(int)(replica.Shard.Value % (ulong)voters.Length)].Node != loop.Config.Node) { return; }
        if (loop.Config.CampaignsOnCreation) { _waiting.Add((replica, loop.Now)); }
        else { replica.CampaignSoon(); }
    }

    /// <summary>
    /// Campaigns with exponential backoff (after 1, 2, 4, 8, ... ticks), and at least once per heartbeat interval.
    /// </summary>
    public void Tick()
    {
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            (Replica replica, long created) = _waiting[i];
            long age = loop.Now - created;

            // A pre-vote leaves the term unchanged, so a nonzero term shows that a real election has begun.
            if (replica.Term != Term.Zero || loop.Find(replica.Shard) != replica) { _waiting.RemoveAt(i); }
            else if (BitOperations.IsPow2(age) || age % loop.Config.Raft.HeartbeatTicks == 0) { replica.Campaign(); }
        }
    }
}
