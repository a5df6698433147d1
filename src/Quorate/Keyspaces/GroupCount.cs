using System.Globalization;
using System.Numerics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Members;
using Quorate.StateMachines.Cluster;

namespace Quorate.Keyspaces;

/// <summary>How many shards a keyspace gets: <c>--shards</c>.</summary>
internal static class GroupCount
{
    // Our own choices: enough for each member to lead several, also when the cluster has grown.
    private const int ForEachMember = 4;
    private const int Fewest = 16;
    private const int Most = 1024;

    /// <summary>The number that was given; null for auto.</summary>
    public static int? Parse(string flag, string text) => text == "auto" ? null
        : int.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out int count) && count >= 1 ? count
        : throw new CliException(
            ExitCode.Usage, $"{flag} is '{text}'; it must be at least 1, or auto. Nothing was changed.");

    /// <summary>What auto means in the cluster as it is now.</summary>
    public static async Task<int> ChooseAsync(RpcClient client, TimeSpan wait, CancellationToken cancellationToken)
    {
        MemberListResponse list = await MemberCalls.ListAsync(client, wait, cancellationToken);
        PlacementStatusResponse status = await VerbCalls.CallAsync(client, Rpcs.PlacementStatus, new PlacementStatusRequest(), wait, isWrite: false, cancellationToken);
        int limit = status.FeatureLevel >= FeatureLevel.ManyKeyspaces ? KeyspaceRules.MaxKeyspaces : KeyspaceRules.MaxKeyspacesBefore;
        return For(list.Members.Count(static member => !member.IsLearner), room: limit - Math.Max(0, status.Groups - 1)); // The default keyspace does not count.
    }

    /// <summary>A power of two: four for each member, rounded up, 16 to 1,024.</summary>
    /// <param name="members">Full members of the cluster.</param>
    /// <param name="room">Groups that it may still get. If even 16 are too many, the cluster refuses them and says why.</param>
    public static int For(int members, long room)
    {
        int count = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(ForEachMember * members, Fewest, Most));
        while (count > room && count > Fewest) { count /= 2; }
        return count;
    }
}
