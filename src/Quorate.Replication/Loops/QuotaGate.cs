using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Refuses commands for keyspaces that have reached their quota. The gate does not apply to a state machine that
/// enforces the quota itself with an alarm, as the etcd state machine does. The gate compares the quota with the size
/// of one replica of each shard: this member's replica if there is one, and otherwise the leader's replica. For a
/// volume (a shard of object data), the size of the content is counted. See Keyspaces.md.
/// </summary>
internal sealed class QuotaGate(ShardLoop loop)
{
    private const int ReportsPerQuota = 10;
    private const int MinReportedGrowth = 64 * 1024; // Bounds the rate of reports under a tiny quota.

    private readonly Dictionary<ShardId, long> _totals = []; // The sizes of keyspaces, cached for at most one tick.

    /// <summary>Returns the number of bytes that a replica contributes to the size of its keyspace.</summary>
    public static long ContentBytesOf(Replica replica) => replica.Volume?.Size?.ContentBytes ?? replica.MeasureSize();

    /// <summary>True if a command must be refused because of its keyspace's quota.</summary>
    /// <param name="replica">The replica that would admit the command.</param>
    /// <param name="request">The command. A command that another member has already admitted is never refused.</param>
    /// <param name="pendingBytes">The size of the commands that the replica has admitted and not applied yet.</param>
    public bool Refuses(Replica replica, ProposeRequest request, long pendingBytes) =>
        loop.Keyspaces.Find(replica.Shard) is { QuotaBytes: > 0, IsRestoring: false } keyspace && IsEnforced(replica)
        && UsedBytes(replica, keyspace) + pendingBytes >= keyspace.QuotaBytes
        && request.Identity is null && !HostCommand.IsHostCommand(request.Command.Span)
        && (replica.Machine.Transactions?.UrgencyOf(request.Command.Span) is { } urgency
            ? urgency == CommandUrgency.Ordinary && replica.Machine.Transactions.NeedsQuota(request.Command.Span)
            : replica.Machine.NeedsQuota(request.Command.Span));

    /// <summary>
    /// Called after a replica has applied entries. If a leader's shard has grown by a tenth of the shard's share of the
    /// quota, the shard's size is reported immediately, because other members would otherwise admit too many writes.
    /// </summary>
    public void OnApplied(Replica replica)
    {
        if (loop.Keyspaces.Find(replica.Shard) is not { QuotaBytes: > 0 } keyspace) { return; }
        _totals.Remove(keyspace.Shard);
        long content = ContentBytesOf(replica); // This also updates the size that other loops read.
        long growth = content - replica.ReportedContentSize;
        if (keyspace.HasOneShard || replica.Role != Role.Leader || growth < MinReportedGrowth) { return; }
        int shards = keyspace.ShardsWhere(static role => role.HasSlots || role.StoresFiles).Count();
        if (shards == 0 || growth < keyspace.QuotaBytes / ReportsPerQuota / shards) { return; }
        replica.ReportedContentSize = content;
        loop.ReportLoadNow();
    }

    /// <summary>Drops the cached totals, because sizes may have changed.</summary>
    public void InvalidateTotals() => _totals.Clear();

    /// <summary>True if this gate enforces the quota for the replica's state machine.</summary>
    public bool IsEnforced(Replica replica) => !replica.Machine.HasQuotaAlarm && loop.Level >= FeatureLevel.HostQuotas;

    /// <summary>The size of a keyspace.</summary>
    public long TotalOf(Keyspace keyspace)
    {
        if (_totals.TryGetValue(keyspace.Shard, out long cached)) { return cached; }
        (long sum, long largest) = (0, 0);
        foreach (ShardId shard in keyspace.AllShards)
        {
            ShardRole role = keyspace.RoleOf(shard);
            if (role.IsRedundant) { largest = Math.Max(largest, loop.SizeOf(shard)); }
            else if (role.StoresFiles) { sum += loop.Volumes.SizeOf(shard).ContentBytes; }
            else if (!role.IsPendingSplit) { sum += loop.SizeOf(shard); }
        }

        return _totals[keyspace.Shard] = sum + largest;
    }

    // For a site (an independent full copy of a keyspace), the quota covers that site plus the keyspace's first shard,
    // which holds the streams.
    private long UsedBytes(Replica replica, Keyspace keyspace) =>
        !keyspace.HasOneShard && !keyspace.DataRole.IsRedundant ? TotalOf(keyspace)
        : replica.MeasureSize() + (replica.Shard == keyspace.Shard ? 0 : loop.SizeOf(keyspace.Shard));
}
