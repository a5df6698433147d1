using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Retires the old passwords that have expired in the keyspaces that this member leads, which ends their sessions.
/// Logins compare the time themselves. One thread at a time.
/// </summary>
/// <param name="node">This member.</param>
internal sealed class PasswordExpiry(INodeClient node)
{
    private static readonly TimeSpan BetweenRounds = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MorePerKeyspace = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxPerKeyspace = TimeSpan.FromSeconds(1.5);

    private Dictionary<ShardId, Rotations> _known = [];
    private long _lastRound;

    /// <summary>Checks the keyspaces, unless it has just done so. What fails is repeated in the next round.</summary>
    public async ValueTask RetireAsync(CancellationToken stop)
    {
        KeyspaceList list = node.Keyspaces;
        bool isDue = node.Time.GetElapsedTime(_lastRound) >= BetweenRounds + (list.Count * MorePerKeyspace);
        if (!isDue || node.Level < FeatureLevel.CredentialRotation) { return; }
        _lastRound = node.Time.GetTimestamp();
        (Dictionary<ShardId, Rotations> before, _known) = (_known, []);
        foreach (ShardId shard in list.All.Select(static keyspace => keyspace.Shard).Prepend(ShardId.First))
        {
            if (node.AccessVersionOf(shard) is not { RequiresLogin: true }
                || node.StatusOf(shard)?.LeaderNode != node.Node)
            {
                continue;
            }

            using CancellationTokenSource attempt = node.Time.CreateTimeout(MaxPerKeyspace, stop);
            try
            {
                await RetireAsync(shard, before.GetValueOrDefault(shard), attempt.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                // One slow keyspace must not delay the others.
            }
        }
    }

    private async ValueTask RetireAsync(ShardId shard, Rotations? known, CancellationToken stop)
    {
        using (IReadView? view = (await node.ReadAsync(shard, ReadLevel.Local, stop).ConfigureAwait(false)).View)
        {
            if (view is null) { return; }
            long revision = AuthQueries.State(view).Revision;
            _known[shard] = known?.Revision == revision
                ? known
                : new(revision, [.. AuthQueries.Users(view).Where(static user => user.History?.Old is not null)]);
        }

        // A retirement cannot be undone, so one clock that is ahead must not cause it.
        long now = node.MajorityReachedTime.ToUnixTimeMilliseconds();
        foreach (KvUser user in _known[shard].Users.Where(user => user.History!.Old!.Until <= now))
        {
            var retire = new KvCommand.PasswordRetire(user.Name, user.OldestRevision);
            await node.ProposeAsync(shard, retire.From(KvCaller.Member), stop).ConfigureAwait(false);
        }
    }

    private sealed record Rotations(long Revision, KvUser[] Users);
}
