using System.Buffers;
using Quorate.Rpc;
using Quorate.Rpc.Http2;

namespace Quorate.Etcd.Door;

/// <summary>Passes the small requests of one RPC to the <see cref="DirectCall"/> of their stream.</summary>
internal sealed class DirectPath(EtcdService service, DirectForm form) : IDirectPath
{
    /// <inheritdoc/>
    public bool TryStart(UnaryRoute route, Http2Stream stream, in ReadOnlySequence<byte> message) =>
        message.Length <= DirectCall.MostBytes
        && ((DirectCall)(stream.Kept ??= new DirectCall(stream))).TryStart(route, service, form, message);
}
