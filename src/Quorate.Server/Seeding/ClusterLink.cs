using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Doors.Seeding;

namespace Quorate.Seeding;

/// <summary>A link that also calls the RPCs of its keyspace. Every link is one, but kinds know no RPCs.</summary>
internal abstract class ClusterLink(CancellationToken stop) : SeedLink(stop)
{
    /// <summary>Calls an RPC.</summary>
    /// <exception cref="RpcFailure">It has failed.</exception>
    public abstract Task<TResponse> InvokeAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>;
}

/// <summary>Lets the steps of keyspaces, users and etcd keys call RPCs.</summary>
internal static class ClusterCalls
{
    /// <summary>Calls an RPC, and reports a failure as <see cref="SeedLink"/> prescribes.</summary>
    public static async Task<TResponse> CallAsync<TRequest, TResponse>(
        this SeedLink link, Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        try
        {
            return await ((ClusterLink)link).InvokeAsync(rpc, request);
        }
        catch (RpcFailure e)
        {
            link.Stop.ThrowIfCancellationRequested();
            string reason = e.Message.Replace("etcdserver: ", "", StringComparison.Ordinal);
            throw e.Kind is FailureKind.Final or FailureKind.FinalButUnknown
                ? new SeedException(reason, e)
                : new IOException(reason, e);
        }
    }
}
