using Quorate.Core;

namespace Quorate.Doors.Host;

/// <summary>What <see cref="ReadinessWaiter"/> needs of a server, or of the simulator, beside the node.</summary>
internal interface IStartingMember
{
    /// <summary>True if the disk is too full for writes.</summary>
    bool IsDiskNearlyFull { get; }

    /// <summary>True if the link to any peer is down.</summary>
    bool IsAnyPeerDown { get; }

    /// <summary>How often the member has asked all others for their feature levels.</summary>
    int LevelPolls { get; }

    /// <summary>Asks them again without the usual pause.</summary>
    void PollLevels();

    /// <summary>Notes that the member has caught up, and publishes its name and addresses if they are new.</summary>
    /// <param name="records">A linearizable view of the cluster's records.</param>
    /// <param name="stop">Cancels it.</param>
    /// <returns>False if the caller must try again with a new view.</returns>
    ValueTask<bool> PublishAsync(IReadView records, CancellationToken stop);

    /// <summary>Asks for the member's vote, if it has joined as a learner.</summary>
    Task PromoteAsync(CancellationToken stop);

    /// <summary>False while clients would not yet learn the member's addresses from a keyspace.</summary>
    /// <param name="position">Of the keyspace among the configured ones.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="view">A linearizable view of its first shard.</param>
    bool IsAdvertised(int position, Keyspace keyspace, IReadView view);

    /// <summary>Sets what the health checks report; null makes them pass.</summary>
    void SetObjection(string? objection);
}
