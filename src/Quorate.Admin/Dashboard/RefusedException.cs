using Quorate.FrontDoors.Etcd;

namespace Quorate.FrontDoors.Dashboard;

/// <summary>An RPC that a route has called has failed.</summary>
/// <param name="error">Its error.</param>
internal sealed class RefusedException(EtcdError error) : Exception(error.Message)
{
    /// <summary>Its error.</summary>
    public EtcdError Error => error;
}
