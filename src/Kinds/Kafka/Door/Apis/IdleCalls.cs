using Quorate.Core;
using Quorate.Kafka.Door.Groups;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Answers the heartbeats and commits of an idle consumer from a view, so that they write nothing.</summary>
internal static class IdleCalls
{
    /// <summary>Returns the keeper of the sessions; null unless this member is the groups' leader.</summary>
    public static SessionKeeper? KeeperOf(KafkaCall call) =>
        call.Session.Keyspace.Quiet?.Of(call.Session.Keyspace.Find());

    /// <summary>True if a heartbeat needs no log entry. The member's session has then begun again.</summary>
    public static async ValueTask<bool> TryBeatAsync(
        KafkaCall call, string group, string member, Func<IReadView, WatchedMember, bool> isSteady) =>
        KeeperOf(call) is { } keeper && keeper.Find(group, member) is { } watched
        && await HoldsAsync(call, group, (view, _) => isSteady(view, watched)).ConfigureAwait(false)
        && keeper.Renew(group, member);

    /// <summary>Takes over the session of a member whose heartbeat has been logged, if its group is stable.</summary>
    public static async ValueTask WatchAsync(KafkaCall call, string group, string member, bool isConsumerProtocol)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        if (keyspace.Node.Level < FeatureLevel.ProportionalWork || KeeperOf(call) is not { } keeper) { return; }
        using (IReadView? view = keyspace.ReadNow())
        {
            if (view is null || GroupQueries.Find(view, group) is not { Phase: GroupPhase.Stable } found
                || found.IsConsumerProtocol != isConsumerProtocol)
            {
                return;
            }
        }

        await keeper.WatchAsync(group, member).ConfigureAwait(false);
    }

    /// <summary>
    /// True if the client may use a group, and a condition holds in a linearizable view. The condition also gets the
    /// shard's clock. It is first tried on the local view, with the clock 0, so that other requests lose no time.
    /// </summary>
    public static async ValueTask<bool> HoldsAsync(KafkaCall call, string group, Func<IReadView, long, bool> condition)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        if (keyspace.Find() is not { } shard) { return false; }
        using (IReadView? local = keyspace.ShardClient.OpenNow(shard))
        {
            if (local is null || !Holds(local, 0)) { return false; }
        }

        ReadResult read =
            await keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        using IReadView? view = read.View;
        return view is not null && Holds(view, read.Clock);

        bool Holds(IReadView state, long clock) => keyspace.Access.Knows(shard, state, call.Session.Caller)
            && keyspace.Allows(state, AclOperation.Read, AclResource.Group, group) && condition(state, clock);
    }
}
