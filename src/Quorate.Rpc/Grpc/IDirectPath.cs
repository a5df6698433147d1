using System.Buffers;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc;

/// <summary>Serves the common requests of one RPC from their bytes, without building a message.</summary>
internal interface IDirectPath
{
    /// <summary>Begins to serve a request. Returns false, without any effect, if it needs the general path.</summary>
    /// <param name="route">Counts and ends the call.</param>
    /// <param name="stream">The call.</param>
    /// <param name="message">The request, which is valid until this returns.</param>
    bool TryStart(UnaryRoute route, Http2Stream stream, in ReadOnlySequence<byte> message);
}
