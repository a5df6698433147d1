using System.Net;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Host;
using Quorate.Node;
using Quorate.S3.Door.Http;
using Quorate.S3.Door.Keys;

namespace Quorate.S3.Door;

/// <summary>What the requests of one connection share.</summary>
internal sealed class S3Session : IInlineCaller, IDisposable
{
    /// <param name="connection">The connection.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="adopted">Bytes that another member has received.</param>
    /// <param name="stops">Cancelled when the server stops.</param>
    public S3Session(
        ConnectionContext connection, S3Keyspace keyspace, ReadOnlyMemory<byte> adopted, CancellationToken stops)
    {
        (Connection, Keyspace) = (connection, keyspace);
        Address = connection.RemoteEndPoint?.ToString() ?? "?:0";
        IPAddress remote = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        RemoteAddress = remote.IsIPv4MappedToIPv6 ? remote.MapToIPv4() : remote;
        Scheme = connection.Features.Get<DoorPort>()?.Scheme;
        Memory = new(keyspace.Memory, keyspace.Scheduler, Address, connection.Abort)
        {
            SmallBytes = ConnectionAllowance.Of(connection),
        };
        Transport = new HttpTransport(connection, Memory, adopted, stops);
        Response = new HttpResponse(Transport, ReleaseView);
    }

    /// <summary>The connection.</summary>
    public ConnectionContext Connection { get; }

    /// <summary>Its port's keyspace.</summary>
    public S3Keyspace Keyspace { get; }

    /// <summary>The client's address and port.</summary>
    public string Address { get; }

    /// <summary>The client's address.</summary>
    public IPAddress RemoteAddress { get; }

    /// <summary>The scheme of the port that the client has connected to, here or on another member.</summary>
    public string? Scheme { get; }

    /// <summary>The connection's memory.</summary>
    public MemoryClient Memory { get; }

    /// <summary>The connection's bytes.</summary>
    public HttpTransport Transport { get; }

    /// <summary>Writes the responses.</summary>
    public HttpResponse Response { get; }

    /// <summary>Identifies the senders of requests.</summary>
    public Authenticator Authenticator { get; } = new();

    /// <summary>The view that the current request holds.</summary>
    public IReadView? View { get; set; }

    /// <summary>Closes the view. It pins files and memory, so it must not outlast a wait for the client.</summary>
    public void ReleaseView()
    {
        View?.Dispose();
        View = null;
    }

    /// <inheritdoc/>
    public void PrefetchFor(IReadView view)
    {
        // The row of an object is known only after the row of its bucket has been read.
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Memory.Dispose();
        Authenticator.Dispose();
        Transport.Dispose();
    }
}
