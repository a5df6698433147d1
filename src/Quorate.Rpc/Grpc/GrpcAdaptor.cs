using System.Collections.Concurrent;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Metrics;
using Quorate.Rpc.Routing;

namespace Quorate.Rpc;

/// <summary>gRPC over our own HTTP/2 (grpc.io, PROTOCOL-HTTP2): finds what serves a call, reads its messages, sends the answer and the status.</summary>
internal sealed class GrpcAdaptor
{
    private readonly ConcurrentDictionary<string, GrpcRoute> _routes = new(concurrencyLevel: 1, capacity: 4, StringComparer.Ordinal); // Of what was called so far.
    private readonly RpcService _service;
    private readonly Func<string, GrpcRoute> _newRoute;

    public GrpcAdaptor(
        RpcService service, int maxMessageBytes, DoorMeters meters, CallRouter? router,
        Func<string, IDirectPath?> directPathOf)
    {
        _service = service;
        _newRoute = path => service.Rpcs.ByPath.TryGetValue(path, out UnaryRpc? unary)
            ? new UnaryRoute(service, unary, maxMessageBytes, meters, meters.Of(path), router, directPathOf(path))
            : new StreamRoute(
                service, service.Rpcs.StreamsByPath[path], maxMessageBytes, meters, meters.Of(path), router);
    }

    /// <summary>Finds what serves a call, or refuses it.</summary>
    public void Open(Http2Stream stream)
    {
        if (RouteOf(stream.Path!) is not { } route) { GrpcMessages.Refuse(stream, NotServed(stream.Path!)); }
        else if (stream.Encoding is not (null or "identity")) { GrpcMessages.Refuse(stream, RpcErrors.CompressionNotSupported(stream.Encoding)); }
        else if (_service.ObjectionTo(stream.Path!) is { } objection) { GrpcMessages.Refuse(stream, objection); }
        else { stream.Call = route; }
    }

    private GrpcRoute? RouteOf(string path) =>
        _routes.TryGetValue(path, out GrpcRoute? route) ? route
        : _service.Rpcs.ByPath.ContainsKey(path) || _service.Rpcs.StreamsByPath.ContainsKey(path)
            ? _routes.GetOrAdd(path, _newRoute)
        : null;

    private RpcError NotServed(string path)
    {
        int slash = path.LastIndexOf('/');
        if (slash <= 0) { return RpcErrors.MalformedPath(path); }
        string service = path[1..slash];
        return _service.Rpcs.Services.Contains(service)
            ? RpcErrors.UnknownMethod(path[(slash + 1)..], service)
            : RpcErrors.UnknownService(service);
    }
}
