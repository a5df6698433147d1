using System.IO.Pipelines;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Doors.Dashboard;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Seeding;
using Tunnel = Quorate.Client.Calls.RpcStream<
    Quorate.FrontDoors.Etcd.Protos.SeedConnectRequest, Quorate.FrontDoors.Etcd.Protos.SeedConnectResponse>;

namespace Quorate.Apply;

/// <summary>Reaches a keyspace through the client port, so that one address and one login serve all kinds.</summary>
/// <param name="cluster">A client of the default keyspace.</param>
/// <param name="own">A client of this keyspace. The link disposes of it.</param>
/// <param name="keyspace">The keyspace.</param>
/// <param name="timeout">The time for one RPC.</param>
/// <param name="stop">Cancels all requests.</param>
internal sealed class RemoteLink(
    RpcClient cluster, RpcClient own, string keyspace, TimeSpan timeout, CancellationToken stop) : ClusterLink(stop)
{
    private volatile int _endpoint;

    /// <summary>Checks that the user may apply seeds. Returns true if all members encrypt at rest.</summary>
    /// <exception cref="RpcFailure">The cluster refuses, or no endpoint answers.</exception>
    public static async Task<bool> GreetAsync(RpcClient cluster, CancellationToken stop)
    {
        for (int endpoint = 0; ; endpoint++)
        {
            try
            {
                await using Tunnel call = cluster.OpenStream(Rpcs.SeedConnect, endpoint, cancellationToken: stop);
                await call.WriteAsync(new());
                return (await call.ReadAsync())?.Encrypts == true;
            }
            catch (RpcFailure e) when (e.Kind != FailureKind.Final && endpoint + 1 < cluster.Endpoints)
            {
                // The next member may be running.
            }
        }
    }

    public override Task<TResponse> InvokeAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request) =>
        own.CallAsync(rpc, request, timeout, Stop);

    /// <summary>Opens a connection that the caller owns.</summary>
    public Stream Open() => Connect();

    public override void Dispose()
    {
        base.Dispose();
        own.Dispose();
    }

    protected override Stream Connect() => new DoorStream(connection => CarryAsync(connection.Transport), "");

    private async Task CarryAsync(IDuplexPipe connection)
    {
        int endpoint = _endpoint;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        await using Tunnel call = cluster.OpenStream(Rpcs.SeedConnect, endpoint, requireLeader: true, ended.Token);
        Task sending = PassRequestsAsync(connection.Input.AsStream(), call, ended.Token);
        try
        {
            while (await call.ReadAsync() is SeedConnectResponse response)
            {
                await connection.Output.WriteAsync(response.Data.Memory, ended.Token);
            }
        }
        catch (RpcFailure e)
        {
            _endpoint = (endpoint + 1) % cluster.Endpoints;
            throw new IOException(e.Message, e);
        }
        finally
        {
            await ended.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task PassRequestsAsync(Stream requests, Tunnel call, CancellationToken ended)
    {
        await call.WriteAsync(new() { Keyspace = keyspace });
        byte[] buffer = new byte[32 * 1024];
        while (await requests.ReadAsync(buffer, ended) is > 0 and int count)
        {
            await call.WriteAsync(new() { Data = ByteString.CopyFrom(buffer, 0, count) });
        }

        await call.CompleteAsync();
    }
}
