using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Quorate.Doors.Host;

/// <summary>A transport without sockets: Kestrel accepts from it the connections on which doors have it speak HTTP/1.1.</summary>
internal sealed class Http1Transport : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    /// <summary>How long a connection stays open after its last request.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Where they are accepted.</summary>
    public VirtualEndPoint EndPoint { get; } = new("http/1.1");

    /// <summary>Hands a connection over; completes when Kestrel is done with it.</summary>
    /// <param name="connection">Nothing of it has been consumed.</param>
    /// <param name="serve">Serves each request.</param>
    /// <param name="clock">Measures how long the connection is idle. Kestrel's limit knows only real time.</param>
    public async Task TakeAsync(ConnectionContext connection, RequestDelegate serve, TimeProvider clock)
    {
        var forwarded = new ForwardedConnection(connection);
        using ITimer idle = clock.CreateTimer(
            _ => forwarded.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose(), state: null,
            Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        connection.Features.Set<RequestDelegate>(async context =>
        {
            idle.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            try { await serve(context).ConfigureAwait(false); }
            finally { idle.Change(IdleTimeout, Timeout.InfiniteTimeSpan); }
        });
        if (EndPoint.Accepted.Writer.TryWrite(forwarded)) { await forwarded.Done.ConfigureAwait(false); }
        else { connection.Abort(); } // The server stops.
    }

    /// <summary>Serves a request of a connection that was handed over.</summary>
    public static Task ServeAsync(HttpContext context) => context.Features.GetRequiredFeature<RequestDelegate>()(context);

    /// <inheritdoc/>
    public bool CanBind(EndPoint endpoint) => endpoint is VirtualEndPoint;

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new(new Listener((VirtualEndPoint)endpoint));

    private sealed class Listener(VirtualEndPoint endpoint) : IConnectionListener
    {
        public EndPoint EndPoint => endpoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await endpoint.Accepted.Reader.WaitToReadAsync(cancellationToken))
            {
                if (endpoint.Accepted.Reader.TryRead(out ConnectionContext? connection)) { return connection; }
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            endpoint.Accepted.Writer.TryComplete();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync() => UnbindAsync();
    }

    /// <summary>The same connection with the inner endpoint's own features on top of the outer one's.</summary>
    private sealed class ForwardedConnection : ConnectionContext
    {
        // For the answer to a client who has sent his last (nc -N): Kestrel resets his connection as soon as it hears of that.
        private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(1);

        private readonly ConnectionContext _outer;
        private readonly CancellationTokenSource _closed = new();
        private readonly CancellationTokenRegistration _end;
        private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ForwardedConnection(ConnectionContext outer)
        {
            _outer = outer;
            Features = new FeatureCollection(outer.Features);
            Transport = outer.Transport;
            ConnectionClosed = _closed.Token;
            _end = outer.ConnectionClosed.UnsafeRegister(static closed => ((CancellationTokenSource)closed!).CancelAfter(Farewell), _closed);
            LocalEndPoint = outer.LocalEndPoint;
            RemoteEndPoint = outer.RemoteEndPoint;
        }

        /// <summary>Completes when Kestrel has disposed of it.</summary>
        public Task Done => _done.Task;

        [AllowNull]
        public override string ConnectionId
        {
            get => _outer.ConnectionId;
            set => _outer.ConnectionId = value!;
        }

        public override IFeatureCollection Features { get; }

        public override IDictionary<object, object?> Items
        {
            get => _outer.Items;
            set => _outer.Items = value;
        }

        public override IDuplexPipe Transport { get; set; }

        public override CancellationToken ConnectionClosed { get; set; }

        public override void Abort(ConnectionAbortedException abortReason) => _outer.Abort(abortReason);

        public override ValueTask DisposeAsync()
        {
            _end.Dispose();
            _closed.Dispose();
            _done.TrySetResult();
            return base.DisposeAsync();
        }
    }
}

/// <summary>An address that only <see cref="Http1Transport"/> knows.</summary>
internal sealed class VirtualEndPoint : EndPoint
{
    private readonly string _name;

    public VirtualEndPoint(string name) => _name = name;

    /// <summary>Connections that wait to be accepted. Kestrel's limit on connections bounds it.</summary>
    public Channel<ConnectionContext> Accepted { get; } =
        Channel.CreateUnbounded<ConnectionContext>(new UnboundedChannelOptions { SingleReader = true });

    /// <inheritdoc/>
    public override string ToString() => _name;
}
