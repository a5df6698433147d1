using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Doors.Safety;

/// <summary>Judges the chunks of volumes, which are files beside the logs.</summary>
internal static class ChunkSafety
{
    /// <summary>The start of the finding about chunks that no member can bring back.</summary>
    public const string Lost = "the cluster has lost";

    /// <summary>The start of the finding about files that their members have not read since a recovery.</summary>
    public const string Verifying = "the members still verify";

    // An upload waits for a quorum only. The ledger learns of the other copies within this many seconds.
    private const double ArrivalSeconds = 5;

    public static void Judge(SafetyFacts facts, PlacedGroup group, VerdictDraft draft)
    {
        ShardId volume = group.Shard.Shard;
        if (!facts.Placement.Keyspaces.RoleOf(volume).StoresFiles || ReplicaSafety.IsUnborn(facts, volume)) { return; }
        if (!facts.Chunks.TryGetValue(volume, out HeldChunks[]? all))
        {
            draft.Limit(0, group.Voters.Where(facts.IsReachable));
            var unknown = new SafetyFinding(SafetyCheck.Chunks, SafetyLevel.Degraded, "the chunks of # are unknown");
            draft.Add(volume, 1, "volume", unknown with { IsHealing = group.HasQuorum });
            return;
        }

        foreach (HeldChunks chunks in all.Where(static one => one.Chunks > 0))
        {
            if (FindingOf(facts, group, chunks) is { } finding) { draft.Add(volume, chunks.Chunks, "chunk", finding); }
            if (IsLost(facts, chunks)) { continue; }
            draft.Limit(
                chunks.IsVerifying ? 0 : chunks.CountOn(facts.IsReachable) - chunks.Needed,
                chunks.IsVerifying ? group.Voters : chunks.Holders.Select(static one => one.Member)
                    .Where(member => facts.IsReachable(member) && DependOn(facts, chunks, member)));
            draft.LimitByLinks(
                chunks.CountOn(facts.IsReachable) - chunks.Needed,
                [.. chunks.Holders.Select(static one => one.Member).Distinct()]);
        }
    }

    /// <summary>Why a member must not be removed; null if the others can supply all its known chunks.</summary>
    public static string? AgainstRemoval(SafetyFacts facts, NodeId member) =>
        KeyspaceWith(facts, chunks => DependOn(facts, chunks, member)) is { } keyspace
            ? $"some objects of keyspace {keyspace} cannot be read without this member; nothing was changed. Start the "
                + "members that are down, and drain this one. If its data is lost, run "
                + $"'quorate s3 give-up --keyspace {keyspace}' first"
            : null;

    /// <summary>Why the drain of a member could not end; null if all its known chunks can be copied.</summary>
    public static string? AgainstDrain(SafetyFacts facts, NodeId member) =>
        !facts.IsReachable(member) && KeyspaceWith(facts, chunks => DependOn(facts, chunks, member)) is { } keyspace
            ? $"some objects of keyspace {keyspace} cannot be rebuilt while this member is down; start it, or use "
                + $"--force. If its data is lost, run 'quorate s3 give-up --keyspace {keyspace}' first"
            : null;

    private static string? KeyspaceWith(SafetyFacts facts, Func<HeldChunks, bool> isMeant) => facts.Chunks
        .Where(volume => volume.Value.Any(isMeant)).Select(volume => facts.KeyspaceOf(volume.Key)).FirstOrDefault();

    private static bool IsLost(SafetyFacts facts, HeldChunks chunks) =>
        !chunks.IsVerifying && chunks.CountOn(facts.IsMember) < chunks.Needed;

    private static bool DependOn(SafetyFacts facts, HeldChunks chunks, NodeId member) =>
        chunks.CountOn(holder => holder == member) > 0 && !IsLost(facts, chunks)
        && chunks.CountOn(holder => holder != member && facts.IsReachable(holder)) < chunks.Needed;

    private static SafetyFinding? FindingOf(SafetyFacts facts, PlacedGroup group, HeldChunks chunks)
    {
        if (chunks.IsVerifying)
        {
            return Of(SafetyLevel.Degraded, $"{Verifying} their files of #") with { IsHealing = true };
        }

        if (IsLost(facts, chunks))
        {
            return Of(SafetyLevel.Critical, $"{Lost} #; for the objects, run: quorate s3 check");
        }

        if (chunks.CountOn(facts.IsReachable) < chunks.Needed)
        {
            return Of(SafetyLevel.Critical, "# cannot be read until an unreachable member returns");
        }

        // The files on the old voters do not count after a switch, because the operator may turn that region off.
        int held = chunks.CountOn(Serves);
        int wanted = chunks.Erasure.IsNone ? group.Shard.ReplicationFactor : chunks.Erasure.Fragments;
        if (wanted == 0) { wanted = facts.FullMembers.Count(); }
        if (held >= wanted) { return null; }
        NodeId[] voters = [.. group.Voters.Where(Serves)];
        NodeId[] lacking = [.. voters.Except(chunks.Holders.Select(static one => one.Member))];
        int arriving = lacking.Count(voter => facts.ReplicaOn(voter, group.Shard.Shard)?.Lag <= ArrivalSeconds);
        if (chunks.Erasure.IsNone && 2 * held > wanted && held + arriving >= wanted) { return null; }
        return Of(SafetyLevel.Degraded, "copies or fragments are missing for #") with
        {
            IsHealing = group.HasQuorum && held < voters.Length
                && (lacking.Length == 0 || !lacking.All(HasDiskProblem)),
            Receivers = [.. lacking],
        };

        bool HasDiskProblem(NodeId member) => facts.Reports?.GetValueOrDefault(member)?.DiskProblem is [_, ..];

        bool Serves(NodeId member) => facts.IsReachable(member) && !facts.Placement.Table.IsStandby(member);

        static SafetyFinding Of(SafetyLevel level, string text) => new(SafetyCheck.Chunks, level, text);
    }
}
