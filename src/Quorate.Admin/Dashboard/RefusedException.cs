using Quorate.Rpc;

namespace Quorate.Admin.Dashboard;

/// <summary>An RPC that a route has called has failed.</summary>
/// <param name="error">Its error.</param>
internal sealed class RefusedException(RpcError error) : Exception(error.Message)
{
    /// <summary>Its error.</summary>
    public RpcError Error => error;
}
