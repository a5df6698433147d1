using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Kv;

/// <summary>
/// Finds out whether endpoints of one cluster serve under different leaders, as after a takeover from a region that was
/// only cut off. Neither side can know that, so only a client that reaches both can. Each side then has a quorum for
/// its own list of members, and the side that has taken over has removed the other's voters.
/// </summary>
internal static class DividedCluster
{
    /// <summary>The health of such endpoints.</summary>
    public const string Problem = "the members disagree about the leader, and both sides accept writes; stop the "
        + "members that 'quorate recover' has given up";

    /// <summary>True if the endpoints disagree twice. A change of members explains once.</summary>
    public static async Task<bool> FindAsync(
        Uri[] endpoints, EndpointAccess access, TimeSpan timeout, CancellationToken stop)
    {
        return endpoints.Length > 1 && await DisagreeAsync() && await DisagreeAsync();

        async Task<bool> DisagreeAsync() =>
            (await Task.WhenAll(endpoints.Select(VotersAsync))).OfType<string>().Distinct().Count() > 1;

        async Task<string?> VotersAsync(Uri endpoint)
        {
            using RpcClient client = access.Connect(endpoint);
            try
            {
                MemberListResponse list =
                    await client.CallAsync(Rpcs.MemberList, new() { Linearizable = true }, timeout, stop);
                return string.Join(',', list.Members.Where(static one => !one.IsLearner).Select(one => one.ID).Order());
            }
            catch (RpcFailure)
            {
                return null;
            }
        }
    }
}
