using Quorate.Admin.Dashboard;
using Quorate.Admin.Dashboard.Users;
using Quorate.Client.Calls;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Seeding;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Seeding;

/// <summary>Reaches the doors of this member in memory, as the cluster's user root.</summary>
internal sealed class MemberLink(DoorHost host, KeyspaceSeed seed, CancellationToken stop) : ClusterLink(stop)
{
    private const string From = "127.0.0.1";

    private readonly AdminClient _client =
        new(host.Doors.OfType<RpcServer>().First(), seed.Keyspace.Name, From, KvUser.Root, stop);

    public override async Task<TResponse> InvokeAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request)
    {
        try
        {
            return await _client.CallAsync(rpc.Path, request, rpc.Parser);
        }
        catch (Exception e) when (e is RefusedException or HttpRequestException)
        {
            StatusCode status = e is RefusedException no ? (StatusCode)no.Error.Status : StatusCode.Unavailable;
            throw new RpcFailure(status, e.Message, wasSent: true, e);
        }
    }

    public override void Dispose()
    {
        _client.Dispose();
        base.Dispose();
    }

    protected override Stream Connect() =>
        VouchedConnection.Open(host, seed.Kind, seed.Keyspace.Name, KvUser.Root, From);
}
