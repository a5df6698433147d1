using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Backup;

/// <summary>Converts a keyspace's limits from and to the message of the RPCs, where null means none.</summary>
internal static class LimitMessages
{
    /// <summary>The limits that a member has reported.</summary>
    public static KeyspaceLimits Read(LimitSettings? message) => message is null
        ? KeyspaceLimits.None
        : new(message.Connections, message.RequestsPerSecond, message.BytesPerSecond, message.Weight);

    /// <summary>The message that sets all limits.</summary>
    public static LimitSettings? Of(KeyspaceLimits limits) => limits == KeyspaceLimits.None ? null : new()
    {
        Connections = limits.Connections,
        RequestsPerSecond = limits.RequestsPerSecond,
        BytesPerSecond = limits.BytesPerSecond,
        Weight = limits.Weight,
    };
}
