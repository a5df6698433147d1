using System.Net;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;

namespace Quorate.Admin;

/// <summary>Connects <c>quorate apply</c> to the door of a keyspace (seedpb.Seeds).</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="host">Has the doors; null if the server has only the client port.</param>
internal sealed class SeedAdmin(ServedKeyspace served, DoorHost? host)
{
    public async ValueTask<RpcError?> Connect(IRpcStream stream, RpcCall call)
    {
        (IReadView? view, RpcError? error) = await served.Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Root).ConfigureAwait(false);
        if (view is null) { return error; }
        string user;
        using (view) { user = served.AsksForUsers(view) ? served.Access.Gate.Identify(call, view).Caller.User : ""; }
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        StreamRead first = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (first.Request is not SeedConnectRequest request) { return first.Error; }
        await ClusterSetUp.WaitForLevelAsync(served.Node, call.Stop).ConfigureAwait(false);
        if (served.Node.Level < FeatureLevel.SeedFiles)
        {
            return RpcErrors.NotEverywhere("seed files", FeatureLevel.SeedFiles, served.Node.MemberLevels);
        }

        if (request.Keyspace.Length == 0)
        {
            await SendAsync(stream, new() { Encrypts = served.Node.RequiresEncryption }, call.Stop)
                .ConfigureAwait(false);
            return null;
        }

        if (host is null || served.Node.Keyspaces.Find(request.Keyspace) is not { } keyspace
            || served.Member.Kinds.Find(keyspace.Machine) is not { } kind)
        {
            return RpcErrors.KeyspaceNotFound;
        }

        string from = IPEndPoint.TryParse(call.From ?? "", out IPEndPoint? address) ? $"{address.Address}" : "";
        using Stream door = VouchedConnection.Open(host, kind.Name, keyspace.Name, user, from);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(call.Stop);
        Task[] both = [PassRequestsAsync(stream, door, ended.Token), PassResponsesAsync(door, stream, ended.Token)];
        await Task.WhenAny(both).ConfigureAwait(false);
        await ended.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(both).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return null;
    }

    private static async Task PassRequestsAsync(IRpcStream stream, Stream door, CancellationToken stop)
    {
        while ((await stream.ReadAsync(stop).ConfigureAwait(false)).Request is SeedConnectRequest request)
        {
            await door.WriteAsync(request.Data.Memory, stop).ConfigureAwait(false);
        }
    }

    private static async Task PassResponsesAsync(Stream door, IRpcStream stream, CancellationToken stop)
    {
        byte[] buffer = new byte[16 * 1024];
        while (await door.ReadAsync(buffer, stop).ConfigureAwait(false) is > 0 and int count)
        {
            await SendAsync(stream, new() { Data = ByteString.CopyFrom(buffer, 0, count) }, stop).ConfigureAwait(false);
        }
    }

    private static async Task SendAsync(IRpcStream stream, SeedConnectResponse response, CancellationToken stop)
    {
        await stream.WriteAsync(response, stop).ConfigureAwait(false);
        await stream.FlushAsync(stop).ConfigureAwait(false);
    }
}
