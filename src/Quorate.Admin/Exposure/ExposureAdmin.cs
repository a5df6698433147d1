using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Admin;

/// <summary>
/// Lists what anonymous clients can use (exposurepb.Exposure/List). It reads only local state, so it needs no quorum.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="survey">Asks all members for their ports; null if no member is asked.</param>
internal sealed class ExposureAdmin(ServedKeyspace served, ExposureSurvey? survey)
{
    public async ValueTask<RpcResult> List(RpcCall call) => served.IsDefault
        ? RpcResult.Of(await ListAsync(call.Stop).ConfigureAwait(false))
        : RpcErrors.OnlyInDefaultKeyspace;

    /// <summary>Builds the list for a caller that was authorized.</summary>
    public async Task<ExposureListResponse> ListAsync(CancellationToken stop)
    {
        SurveyedMember[] members = survey is not null ? await survey.RunAsync(stop).ConfigureAwait(false) : [];
        bool isLocked = served.Node.Keyspaces.IsLocked;
        return new ExposureListResponse
        {
            Header = served.ClusterHeader(),
            Locked = isLocked,
            Entries =
            {
                ExposureRules.Judge(isLocked, ExposureRules.KeyspacesOf(served.Node), members, served.Member.Kinds),
            },
        };
    }
}
