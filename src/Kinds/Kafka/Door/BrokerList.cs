using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Replication;

namespace Quorate.Kafka.Door;

/// <summary>The nodes as a client at one port sees them.</summary>
/// <param name="All">The numbers of the live brokers, and where that client reaches them.</param>
/// <param name="Leader">
/// The broker that is named as coordinator and leader of all partitions: the Raft leader, or the first live
/// broker if the client cannot reach the Raft leader. It is -1 if there is no Raft leader.
/// </param>
internal sealed record BrokerList(ImmutableArray<(int Number, BrokerPlace Place)> All, int Leader)
{
    /// <summary>The brokers that hold the keyspace, live or not.</summary>
    public ImmutableArray<int> Replicas { get; init; } = [];

    /// <summary>The live brokers that vote, and so count towards the quorum of a write.</summary>
    public ImmutableArray<int> InSync { get; init; } = [];

    /// <summary>The replicas that are not live.</summary>
    public ImmutableArray<int> Offline { get; init; } = [];

    /// <summary>
    /// The broker that admin clients are sent to. During an election it is any live voter, because librdkafka does not
    /// ask again after a reply without a controller.
    /// </summary>
    public int Controller { get; private init; } = -1;

    /// <summary>Whether a connection to the address of <see cref="Leader"/> may arrive at this node.</summary>
    public bool IsLeaderHere { get; private init; }

    /// <summary>The members of the keyspace's group that have told where they listen.</summary>
    /// <param name="view">The state; null: nobody is known.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="listener">The port's name. Who has no port of that name is left out: the client could not reach him.</param>
    public static BrokerList Of(IReadView? view, KafkaKeyspace keyspace, string listener)
    {
        if (view is null || keyspace.Find() is not { } shard || keyspace.Node.StatusOf(shard) is not { } status) { return new([], -1); }
        ImmutableArray<Broker> brokers = [.. StreamQueries.Brokers(view).Where(broker => status.Members.Any(member => member.Node == broker.Node) && broker.Places.ContainsKey(listener))];
        NodeId[] members = LiveMembers(keyspace, status);
        Broker[] live = [.. brokers.Where(broker => members.Contains(broker.Node))];
        Broker[] inSync =
            [.. live.Where(broker => !status.Learners.Contains(broker.Node) && !keyspace.IsStandby(broker.Node))];
        Broker? leader = status.Leader.IsNone ? null
            : live.FirstOrDefault(broker => broker.Node == status.LeaderNode)
                ?? inSync.FirstOrDefault() ?? live.FirstOrDefault();
        Broker? own = live.FirstOrDefault(broker => broker.Node == keyspace.Node.Node);
        return new([.. live.Select(broker => (broker.Number, broker.Places[listener]))], leader?.Number ?? -1)
        {
            Replicas = [.. brokers.Select(static broker => broker.Number)],
            InSync = [.. inSync.Select(static broker => broker.Number)],
            Offline = [.. brokers.Except(live).Select(static broker => broker.Number)],
            Controller = (leader ?? (ReachesQuorum(keyspace, status) ? inSync.FirstOrDefault() : null))?.Number ?? -1,
            IsLeaderHere = leader is not null && leader.Places[listener] == own?.Places[listener],
        };
    }

    /// <summary>Registers this member if the keyspace has no broker for the session's port yet.</summary>
    public static async ValueTask EnsureNotEmptyAsync(KafkaSession session)
    {
        using (IReadView? view = session.Keyspace.ReadNow())
        {
            if (view is null || !Of(view, session.Keyspace, session.Listener).All.IsEmpty) { return; }
        }

        await session.Keyspace.TryPublishAddressAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// The members that this node is connected to. Without a quorum among them, this node may be the one that is cut
    /// off. It then names all members, because clients forget the brokers that it leaves out and could not move on.
    /// </summary>
    public static NodeId[] LiveMembers(KafkaKeyspace keyspace, ShardStatus status)
    {
        NodeId[] all = [.. status.Members.Select(static member => member.Node)];
        return ReachesQuorum(keyspace, status) ? [.. all.Where(keyspace.Node.IsConnectedTo)] : all;
    }

    /// <summary>True if this node's replica of a shard has no leader, and reaches too few voters to get one.</summary>
    public static bool IsCutOff(KafkaKeyspace keyspace, ShardId? shard) =>
        shard is { } id && keyspace.Node.StatusOf(id) is { Leader.IsNone: true } status
        && !ReachesQuorum(keyspace, status);

    private static bool ReachesQuorum(KafkaKeyspace keyspace, ShardStatus status)
    {
        NodeId[] voters = [.. status.Members.Select(static member => member.Node).Except(status.Learners)];
        return 2 * voters.Count(keyspace.Node.IsConnectedTo) > voters.Length;
    }
}
