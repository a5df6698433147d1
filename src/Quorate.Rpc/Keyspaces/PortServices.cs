namespace Quorate.Rpc;

/// <summary>What the client port serves. The projects above this one supply the parts.</summary>
/// <param name="Rpcs">All its RPCs.</param>
/// <param name="Admin">The administration.</param>
/// <param name="Keys">etcd's API.</param>
internal sealed record PortServices(RpcTable Rpcs, Administration Admin, IKeyApi Keys)
{
    /// <summary>Creates the service of one keyspace.</summary>
    /// <param name="options">What to serve.</param>
    /// <param name="reportBug">Takes the RPC and the exception of a failure that must not happen.</param>
    public RpcService Open(RpcServiceOptions options, Action<string, Exception> reportBug) =>
        new(options, Rpcs, Admin.Open, Keys.Open, reportBug);
}
