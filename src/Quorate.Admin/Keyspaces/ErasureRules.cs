using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;

namespace Quorate.Admin;

/// <summary>Decides whether a new keyspace can have an erasure code.</summary>
internal static class ErasureRules
{
    /// <summary>The reason why it cannot; null if it can, or if no code is asked for.</summary>
    public static async ValueTask<RpcError?> ObjectionAsync(
        INodeClient node, MachineKind kind, ErasureScheme code, CancellationToken stop)
    {
        if (code == default) { return null; }
        PlacementReport? report = await ClusterSetUp.PlacementsAsync(node, 0, stop).ConfigureAwait(false);
        return report is null ? RpcErrors.ClusterRecordsMove : Objection(kind, code, report.Nodes);
    }

    /// <summary>The same for a code and known members.</summary>
    public static RpcError? Objection(MachineKind kind, ErasureScheme code, ImmutableArray<NodeFacts> members)
    {
        if (kind.Volumes is null)
        {
            return RpcErrors.InvalidErasure($"{kind.Name} keyspaces do not support erasure coding; omit --erasure");
        }

        if (!code.IsValid)
        {
            return RpcErrors.InvalidErasure(
                $"the erasure code {code} is invalid: it needs at least 1 parity fragment, more data fragments than "
                + $"parity fragments, and at most {ErasureScheme.MaxFragments} fragments in all, such as 2+1 or 4+2");
        }

        int count = members.Count(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving });
        if (count < code.Fragments)
        {
            return RpcErrors.NoPlacesForErasure(
                $"the erasure code {code} needs {code.Fragments} members, but the cluster has {count}; add members, "
                + "or choose a code with fewer fragments");
        }

        int capacity = VolumePlacer.Capacity(members, code);
        return capacity >= code.Fragments ? null : RpcErrors.NoPlacesForErasure(
            $"the erasure code {code} needs {code.Fragments} members with at most {code.Parity} in each zone, but "
            + $"the zones allow only {capacity}; add members in other zones, or choose another code");
    }
}
