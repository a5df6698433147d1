using System.Collections.Immutable;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Metrics;

namespace Quorate.Doors.Host;

/// <summary>One protocol that clients speak to this node, on all its ports and for all its keyspaces. <see cref="DoorHost"/> does what all doors need.</summary>
public interface IFrontDoor : IAsyncDisposable
{
    /// <summary>What metrics, health pages and the log call it: <c>etcd</c>.</summary>
    string Name { get; }

    /// <summary>Where it listens.</summary>
    ImmutableArray<DoorPort> Ports { get; }

    /// <summary>What a client may ask for in its TLS handshake (ALPN, RFC 7301). Default: nothing, as most protocols have no name there.</summary>
    ImmutableArray<SslApplicationProtocol> TlsProtocols => [];

    /// <summary>What a client is told, in the clear, that comes when its port has all the connections it may have. Default: nothing.</summary>
    ReadOnlyMemory<byte> FullAnswer => default;

    /// <summary>True if its HTTP/1.1 requests can take long. A shutdown then waits longer for them.</summary>
    bool HasTransfers => false;

    /// <summary>Returns the connections that a setting of a port's keyspace allows beyond the default, or 0.</summary>
    int RaisedConnectionLimit(DoorPort port) => 0;

    /// <summary>Begins what it does by itself. Called once, when all ports are listened on; connections may have come before.</summary>
    void Start()
    {
    }

    /// <summary>Serves one connection until it ends; soon after <c>IConnectionLifetimeNotificationFeature.ConnectionClosedRequested</c> at the latest.</summary>
    /// <param name="connection">
    /// What the client sends and gets, already decrypted. Its features: the port; <see cref="CertificateUser"/>, if the client's certificate names one; and on Linux
    /// <c>IInlineSocket</c>, by which the thread that has received a request also serves it.
    /// </param>
    /// <param name="port">Where it came in.</param>
    /// <remarks>That the client hangs up may come out of it as an exception; any other one is a bug, and logged.</remarks>
    Task ServeAsync(ConnectionContext connection, DoorPort port);

    /// <summary>The node is about to stop: ends what would go on for ever, and begins nothing like it. What ends by itself has time to.</summary>
    void EndStreams()
    {
    }

    /// <summary>What it has counted of the requests to each keyspace.</summary>
    IEnumerable<KeyspaceCalls> Calls { get; }

    /// <summary>Adds what only this door tells to the page <c>/metrics</c>.</summary>
    /// <param name="page">The page.</param>
    /// <param name="keyspace">The only keyspace that the reader may know of; null: all.</param>
    void WriteMetrics(MetricsText page, string? keyspace)
    {
    }

    /// <summary>Says in a few words why it cannot serve its clients now, or null. <c>/readyz</c> and <c>status</c> ask. Default: it is never asked.</summary>
    Func<CancellationToken, ValueTask<string?>>? Objection => null;
}
