using System.Collections.Immutable;
using Quorate.Client.Calls;
using Quorate.DynamoDb.Machine;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.DynamoDb.Verbs.Cap;

/// <summary>The two keyspaces of a comparison. They exist only while it runs.</summary>
internal static class CapKeyspaces
{
    public const string Consistent = "lab-cap-consistent";
    public const string Available = "lab-cap-available";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public static async Task CreateAsync(ImmutableArray<Uri> members, CapPlan plan, CancellationToken stop)
    {
        await DeleteAsync(members, stop);
        using var cluster = new RpcClient(members);
        var request = new KeyspaceCreateRequest { Name = Consistent, Kind = DynamoDbKind.Machine.Name };
        await cluster.CallAsync(Rpcs.KeyspaceCreate, request, Timeout, stop);
        request.Name = Available;
        request.Sites = new() { Count = members.Length, Write = plan.Write, Read = plan.Read, AcceptWriteLoss = true };
        await cluster.CallAsync(Rpcs.KeyspaceCreate, request, Timeout, stop);
    }

    public static async Task DeleteAsync(ImmutableArray<Uri> members, CancellationToken stop)
    {
        using var cluster = new RpcClient(members);
        KeyspaceListResponse all = await cluster.CallAsync(Rpcs.KeyspaceList, new(), Timeout, stop);
        foreach (string name in all.Keyspaces.Select(static one => one.Name).Intersect([Consistent, Available]))
        {
            await cluster.CallAsync(Rpcs.KeyspaceDelete, new() { Name = name, Force = true }, Timeout, stop);
        }
    }
}
