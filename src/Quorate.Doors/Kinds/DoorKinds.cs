using System.Collections.Immutable;
using Quorate.Doors.Host;
using Quorate.StateMachines;

namespace Quorate.Doors.Kinds;

/// <summary>The kinds that a server serves beside etcd's, which is built in.</summary>
internal sealed class DoorKinds(params ImmutableArray<DoorKind> kinds)
{
    /// <summary>For a server that has only etcd keyspaces.</summary>
    public static DoorKinds None { get; } = new();

    /// <summary>In the order in which their ports are opened.</summary>
    public ImmutableArray<DoorKind> All => kinds;

    /// <summary>Their state machines, and etcd's.</summary>
    public Catalog Catalog { get; } = new(kinds.Select(static kind => kind.Machine));

    /// <summary>The kind with this id; null for etcd's and for an unknown one.</summary>
    public DoorKind? Find(int machine) => kinds.FirstOrDefault(kind => kind.Machine.Id == machine);

    /// <summary>The kind whose ports have this scheme; null for etcd's.</summary>
    public DoorKind? Find(UrlScheme scheme) => kinds.FirstOrDefault(kind => kind.Schemes.Contains(scheme));
}
