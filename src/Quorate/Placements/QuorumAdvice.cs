using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Placements;

/// <summary>What commands tell the operator about a lost quorum.</summary>
internal static class QuorumAdvice
{
    /// <summary>What the operator can do.</summary>
    public const string Remedy = VerbCalls.QuorumRemedy;

    /// <summary>The finding when no member serves the keyspace that administers the cluster.</summary>
    public const string NoDefault = "No reachable member holds a replica of the keyspace default.";

    private const int MaxNamed = 5;

    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(5);

    /// <summary>True if half or more of the members that vote on the cluster's metadata are unreachable.</summary>
    public static bool IsMetadataLost(PlacementStatusResponse status) => status.Voters.Count > 0
        && 2 * status.Members.Count(member => member.SilenceMilliseconds == 0 && status.Voters.Contains(member.Id))
            <= status.Voters.Count;

    /// <summary>Lines about what has no quorum, each with its remedy. Sites wait for all other shards.</summary>
    public static IEnumerable<string> Of(PlacementStatusResponse status) =>
        Loss(status) is { } loss ? [$"{loss} {Remedy}"] : SiteAdvice.Of(status);

    /// <summary>A sentence that names what has no quorum, except for sites; null if there is nothing.</summary>
    public static string? Loss(PlacementStatusResponse status)
    {
        string[] keyspaces = [.. Lost(status).Select(static shard => shard.Keyspace).Distinct()];
        long count = status.WithoutMajority
            - status.Notable.Count(static shard => shard is { IsSite: true, HasMajority: false, IsCovered: false });
        bool hasMore = keyspaces.Length > MaxNamed || count > Lost(status).Count();
        string names = string.Join(", ", keyspaces.Take(MaxNamed)) + (hasMore ? " and others" : "");
        string shards = $"{count} {(count == 1 ? "shard" : "shards")} ({names})";
        return (IsMetadataLost(status), count > 0) switch
        {
            (true, true) => $"There is no quorum for the cluster's metadata and for {shards}.",
            (true, false) => "There is no quorum for the cluster's metadata, so members and keyspaces cannot change.",
            (false, true) => $"There is no quorum for {shards}.",
            _ => null,
        };
    }

    /// <summary>Asks the cluster where its replicas are; null if it does not say.</summary>
    public static Task<PlacementStatusResponse?> FindStatusAsync(RpcClient client, CancellationToken stop) =>
        FindAsync(client, new(), Wait, stop);

    /// <summary>The same with the safety verdict.</summary>
    public static Task<PlacementStatusResponse?> FindSafetyAsync(
        RpcClient client, TimeSpan wait, CancellationToken stop) =>
        FindAsync(client, new() { WithSafety = true }, wait, stop);

    /// <summary>Asks the cluster what has no quorum; null if everything has one or the cluster does not say.</summary>
    public static Task<string?> FindLossAsync(RpcClient client, CancellationToken stop) =>
        FindLossAsync(client, Loss, stop);

    /// <summary>Refuses to drain or replace a member if a lost quorum would keep that from ending.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="nameOrId">The member; null if the shards that it holds do not matter.</param>
    /// <param name="stop">Gives up.</param>
    /// <exception cref="CliException">The change cannot be made.</exception>
    public static async Task RequireQuorumAsync(RpcClient client, string? nameOrId, CancellationToken stop)
    {
        if (await FindLossAsync(client, status => LossBeforeChange(status, nameOrId), stop) is { } loss)
        {
            throw new CliException(ExitCode.Precondition, $"{loss} Nothing was changed. {Remedy}");
        }
    }

    /// <summary>The loss for which <see cref="RequireQuorumAsync"/> refuses; null if there is none.</summary>
    public static string? LossBeforeChange(PlacementStatusResponse status, string? nameOrId)
    {
        IEnumerable<ulong> named = status.Members
            .Where(member => member.Name == nameOrId || Table.Hex(member.Id) == nameOrId)
            .Select(static member => member.Id);
        bool isInTheWay = IsMetadataLost(status) || Lost(status).Any(
            shard => shard.Keyspace == KeyspaceRules.DefaultName || shard.Members.Intersect(named).Any());
        return isInTheWay ? Loss(status) : null;
    }

    /// <summary>True if a call failed because no member that could be reached holds its keyspace.</summary>
    public static bool IsNotHeld(string failure) =>
        failure.Contains(RpcErrors.KeyspaceNotHere.Message, StringComparison.Ordinal);

    private static async Task<PlacementStatusResponse?> FindAsync(
        RpcClient client, PlacementStatusRequest request, TimeSpan wait, CancellationToken stop)
    {
        try
        {
            return await client.CallAsync(Rpcs.PlacementStatus, request, wait, stop);
        }
        catch (RpcFailure)
        {
            return null;
        }
    }

    private static IEnumerable<GroupPlacement> Lost(PlacementStatusResponse status) =>
        status.Notable.Where(static shard => shard is { HasMajority: false, IsSite: false });

    private static async Task<string?> FindLossAsync(
        RpcClient client, Func<PlacementStatusResponse, string?> lossOf, CancellationToken stop)
    {
        try
        {
            return lossOf(await client.CallAsync(Rpcs.PlacementStatus, new(), Wait, stop));
        }
        catch (RpcFailure e)
        {
            // The caller's own request reports any other failure.
            return IsNotHeld(e.Message) ? NoDefault : null;
        }
    }
}
