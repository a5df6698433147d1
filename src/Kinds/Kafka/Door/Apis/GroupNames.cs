using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Kafka's names for the states and the types of groups.</summary>
internal static class GroupNames
{
    /// <summary>Returns the group's type.</summary>
    public static string TypeOf(GroupState group) => group.IsConsumerProtocol ? "consumer" : "classic";

    /// <summary>Returns the group's state.</summary>
    public static string StateOf(GroupState group) => group.Phase switch
    {
        GroupPhase.Assigning => "Assigning",
        GroupPhase.Reconciling => "Reconciling",
        _ => ClassicStateOf(group),
    };

    /// <summary>Returns the nearest state that a client of the classic protocol knows.</summary>
    public static string ClassicStateOf(GroupState group) => group.Phase switch
    {
        GroupPhase.Gathering or GroupPhase.Joining or GroupPhase.Assigning => "PreparingRebalance",
        GroupPhase.Syncing or GroupPhase.Reconciling => "CompletingRebalance",
        GroupPhase.Stable => "Stable",
        _ => "Empty",
    };
}
