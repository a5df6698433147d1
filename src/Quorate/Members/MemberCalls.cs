using System.Globalization;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Kv;
using Quorate.Recovery;

namespace Quorate.Members;

/// <summary>What the verbs about members ask the cluster.</summary>
internal static class MemberCalls
{
    /// <summary>All members; linearizable.</summary>
    /// <exception cref="CliException">Any outcome but an answer.</exception>
    public static Task<MemberListResponse> ListAsync(RpcClient client, TimeSpan timeout, CancellationToken cancellationToken) =>
        VerbCalls.CallAsync(client, Rpcs.MemberList, new MemberListRequest { Linearizable = true }, timeout, isWrite: false, cancellationToken);

    /// <summary>The ids of the standby members, which the member list shows as learners.</summary>
    public static async Task<ulong[]> StandbysAsync(RpcClient client, CancellationToken cancellationToken)
    {
        PlacementStatusResponse status = await QuorumAdvice.FindStatusAsync(client, cancellationToken) ?? new();
        return [.. status.Members.Where(static member => member.IsStandby).Select(static member => member.Id)];
    }

    /// <summary>Adds a member.</summary>
    /// <exception cref="CliException">Any outcome but an answer.</exception>
    public static Task<MemberAddResponse> AddAsync(
        RpcClient client, IEnumerable<string> peerUrls, bool isLearner, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var request = new MemberAddRequest { IsLearner = isLearner };
        request.PeerURLs.AddRange(peerUrls);
        return VerbCalls.CallAsync(client, Rpcs.MemberAdd, request, timeout, isWrite: true, cancellationToken);
    }

    /// <summary>The member of a name or id.</summary>
    /// <exception cref="CliException">There is none, or two have the name; or no answer came.</exception>
    public static async Task<Member> FindAsync(RpcClient client, string nameOrId, TimeSpan timeout, CancellationToken cancellationToken)
    {
        MemberListResponse list = await ListAsync(client, timeout, cancellationToken);
        Member[] found = [.. list.Members.Where(m => m.Name == nameOrId)];
        if (found.Length == 0 && ulong.TryParse(nameOrId, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id))
        {
            found = [.. list.Members.Where(m => m.ID == id)];
        }

        return found.Length switch
        {
            1 => found[0],
            0 => throw new CliException(
                ExitCode.Precondition,
                $"There is no member '{nameOrId}'. 'quorate member list' lists the members. Nothing was changed."),
            _ => throw new CliException(
                ExitCode.Precondition,
                $"{found.Length} members are named '{nameOrId}'. Give the member's ID instead. Nothing was changed."),
        };
    }
}
