using Quorate.Core;
using Quorate.Node;
using Quorate.Rpc;

namespace Quorate.Admin;

/// <summary>Checks the requests that give an access key or an old password a lifetime.</summary>
internal static class Lifetimes
{
    private const long MaxMilliseconds = 36_525 * TimeSpan.MillisecondsPerDay;

    /// <summary>Returns why the cluster cannot honour such a request, or null.</summary>
    public static RpcError? Objection(INodeClient node, string feature, long milliseconds) =>
        node.Level < FeatureLevel.CredentialRotation
            ? RpcErrors.NotEverywhere(feature, FeatureLevel.CredentialRotation, node.MemberLevels)
        : milliseconds is < 0 or > MaxMilliseconds
            ? new(GrpcStatus.InvalidArgument, "the duration must be between 0 and 100 years")
        : null;
}
