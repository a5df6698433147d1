using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Rpc;
using Quorate.Rpc.Http2;

namespace Quorate.Simulation.Etcd;

/// <summary>A call that another node serves.</summary>
internal sealed class SimRoutedCall(SimCluster cluster, SimNode asked, SimNodeClient client, ImmutableArray<SimEtcdServer> servers, SimEtcdCall call, SimEtcdRequest request, Prng random)
    : SimSentCall(cluster, asked, client, servers, call, random)
{
    /// <inheritdoc/>
    public override string Keyspace => request.Keyspace;

    /// <inheritdoc/>
    public override bool MayRepeat { get; } = SimEtcdServer.Services.Rpcs.IsRepeatable(request.Path);

    /// <summary>The refusal of the node that has served it; null if it went well.</summary>
    public RpcError? Error { get; private set; }

    /// <summary>The answer's message, if it went well.</summary>
    public byte[] Response { get; private set; } = [];

    /// <inheritdoc/>
    protected override void Serve(SimEtcdServer server, Action<Func<SentCallEnd>> answer) => server.ServeSentOn(request, (error, response) => answer(() =>
    {
        (Error, Response) = (error, response);
        return error == RpcErrors.KeyspaceNotHere ? SentCallEnd.Declined : SentCallEnd.Answered;
    }));
}
