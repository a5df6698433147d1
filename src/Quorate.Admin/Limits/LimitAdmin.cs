using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Sets the limits and the weight of a keyspace (keyspacepb.Keyspaces/SetLimits).</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
internal sealed class LimitAdmin(ServedKeyspace served, ClusterRecords records)
{
    /// <summary>The command for a request, which changes only the values that the request has.</summary>
    public static KvCommand.KeyspaceSetLimits CommandOf(string name, LimitSettings asked) => new(name)
    {
        Connections = asked.HasConnections ? asked.Connections : null,
        RequestsPerSecond = asked.HasRequestsPerSecond ? asked.RequestsPerSecond : null,
        BytesPerSecond = asked.HasBytesPerSecond ? asked.BytesPerSecond : null,
        Weight = asked.HasWeight ? asked.Weight : null,
    };

    /// <summary>Limits as responses have them.</summary>
    public static LimitSettings MessageOf(KeyspaceLimits limits) => new()
    {
        Connections = limits.Connections,
        RequestsPerSecond = limits.RequestsPerSecond,
        BytesPerSecond = limits.BytesPerSecond,
        Weight = limits.Weight,
    };

    /// <summary>Returns why these limits cannot be set; null if they can.</summary>
    public static RpcError? Objection(INodeClient node, LimitSettings asked) =>
        asked.Connections < 0 ? Invalid("the limit of connections must be 0 (no limit) or more")
        : asked.RequestsPerSecond < 0 ? Invalid("the limit of requests per second must be 0 (no limit) or more")
        : asked.BytesPerSecond is < 0 or > KeyspaceLimits.MaxBytesPerSecond
            ? Invalid("the limit of bytes per second must be from 0 (no limit) to 1 TiB")
        : asked is { HasWeight: true, Weight: < 1 or > KeyspaceLimits.MaxWeight }
            ? Invalid($"the weight must be from 1 to {KeyspaceLimits.MaxWeight}")
        : node.Level < FeatureLevel.KeyspaceLimits
            ? RpcErrors.NotEverywhere("keyspace limits", FeatureLevel.KeyspaceLimits, node.MemberLevels)
        : null;

    public async ValueTask<RpcResult> Set(KeyspaceLimitsRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false) is { } denied)
        {
            return denied;
        }

        await ClusterSetUp.WaitForLevelAsync(served.Node, call.Stop).ConfigureAwait(false);
        LimitSettings asked = request.Limits ?? new();
        if (Objection(served.Node, asked) is { } objection) { return objection; }
        KvCommand.KeyspaceSetLimits command = CommandOf(request.Name, asked);
        RpcResult result = await records.Propose(command, call).ConfigureAwait(false);
        if (result.Response is KeyspaceResponse response)
        {
            // The change is made, so a member that cannot catch up reports it on top of the limits that it knows.
            _ = await records.CatchUp(call).ConfigureAwait(false);
            response.Limits = MessageOf(command.AppliedTo(served.Node.Keyspaces.LimitsOf(request.Name)));
        }

        return result;
    }

    /// <summary>Sets the limits of a keyspace that was just created.</summary>
    public async ValueTask<RpcResult> SetAfterCreation(KeyspaceCreateRequest request, RpcCall call)
    {
        RpcResult result =
            await Set(new() { Name = request.Name, Limits = request.Limits }, call).ConfigureAwait(false);
        return result.Error is null ? result : new RpcError(
            GrpcStatus.Unavailable,
            $"keyspace {request.Name} was created, but may lack its limits; set them with 'quorate keyspace update'");
    }

    private static RpcError Invalid(string message) => new(GrpcStatus.InvalidArgument, message);
}
