using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Etcd.Door;

// v3lockpb.Lock.
internal sealed partial class EtcdService
{
    public ValueTask<RpcResult> Lock(LockRequest request, RpcCall call) => ServeRecipe(call, async inner =>
    {
        (QueueEntry? place, RpcError? error) = await Enqueue(request.Name, request.Lease, ByteString.Empty, inner).ConfigureAwait(false);
        if (place is null) { return error!; }
        ResponseHeader? header = place.Header;
        if (!place.IsFirst)
        {
            (header, error) = await WaitToBeFirst(place, RpcErrors.LockSessionExpired, inner).ConfigureAwait(false);
            request.Lease = place.Lease; // Another member may have to go on: by its lease the place is found.
            if (header is null) { return error!; }
        }

        return RpcResult.Of(new LockResponse { Header = header, Key = place.Key });
    });

    public ValueTask<RpcResult> Unlock(UnlockRequest request, RpcCall call) => ServeRecipe(call, async inner =>
    {
        RpcResult deleted = await DeleteRange(new DeleteRangeRequest { Key = request.Key }, inner).ConfigureAwait(false);
        return deleted.Response is DeleteRangeResponse response
            ? RpcResult.Of(new UnlockResponse { Header = response.Header })
            : deleted;
    });
}
