using System.Net;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Sockets;

namespace Quorate.Doors.Http1;

/// <summary>One connection to a keyspace. Between two requests it can move to another member.</summary>
internal class HttpSession : IDisposable
{
    /// <summary>The first byte of what one door hands over to the next. The unserved bytes follow it.</summary>
    public const byte Format = 1;

    private readonly KeyspaceHandle _keyspace;
    private readonly bool _hasUnknownFormat;

    /// <param name="connection">The connection, decrypted if it was TLS.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="known">What the door of another member has handed over. It is empty for a new client.</param>
    /// <param name="stops">Cancelled when the server stops.</param>
    public HttpSession(
        ConnectionContext connection, KeyspaceHandle keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        (Connection, _keyspace, _hasUnknownFormat) = (connection, keyspace, known.Span is [not Format, ..]);
        Address = connection.RemoteEndPoint?.ToString() ?? "?:0";
        IPAddress remote = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        RemoteAddress = remote.IsIPv4MappedToIPv6 ? remote.MapToIPv4() : remote;
        Port = connection.Features.Get<DoorPort>();
        Memory = new(keyspace, Address, connection.Abort)
        {
            SmallBytes = ConnectionAllowance.Of(connection),
            Input = connection.Features.Get<InputWindow.Turn>(),
        };
        Transport = new HttpTransport(connection, Memory, known.IsEmpty ? known : known[1..], stops);
        Response = new HttpResponse(Transport, BeforeSending);
    }

    /// <summary>The connection.</summary>
    public ConnectionContext Connection { get; }

    /// <summary>The client's address and port.</summary>
    public string Address { get; }

    /// <summary>The client's address.</summary>
    public IPAddress RemoteAddress { get; }

    /// <summary>The port that the client has connected to, here or on another member.</summary>
    public DoorPort? Port { get; }

    /// <inheritdoc cref="VouchedConnection.UserOf"/>
    public string? VouchedUser => VouchedConnection.UserOf(Connection);

    /// <summary>The connection's memory.</summary>
    public MemoryClient Memory { get; }

    /// <summary>The connection's bytes.</summary>
    public HttpTransport Transport { get; }

    /// <summary>Writes the responses.</summary>
    public HttpResponse Response { get; }

    /// <summary>True if an exception only means that the connection has ended.</summary>
    public static bool IsDisconnect(Exception failure) => failure
        is OperationCanceledException or ObjectDisposedException
        or (IOException and not (DiskException or CorruptFileException));

    /// <summary>Applies the keyspace's limits to the request whose head was read. The console is exempt.</summary>
    /// <exception cref="HttpException">Its turn has not come in time.</exception>
    public async ValueTask ThrottleAsync()
    {
        if (Port?.Scheme != HttpDoorClient.Scheme
            && !await Transport.TryAdmitAsync(_keyspace.Throttle).ConfigureAwait(false))
        {
            throw new HttpException(
                HttpFault.Busy, "The keyspace is over its limit of requests or bytes per second. Reduce the rate.");
        }
    }

    /// <summary>Serves requests, one after another, until the connection ends or must continue elsewhere.</summary>
    /// <param name="serve">Serves a request, and returns the input that must be discarded, if there is any.</param>
    /// <returns>What the next door must know, or null if the connection has ended.</returns>
    public async Task<ReadOnlyMemory<byte>?> ServeAsync(Func<ValueTask<ByteSource?>> serve)
    {
        if (_hasUnknownFormat) { return null; }
        var pool = new ThreadChange(_keyspace.Scheduler.HasThreads);
        try
        {
            for (bool isFirst = true; ; isFirst = false)
            {
                ValueTask<bool> waiting = Transport.WaitForRequestAsync(isFirst);
                bool isPipelined = waiting.IsCompleted;
                if (!await waiting.ConfigureAwait(false)) { return null; }
                if (_keyspace.IsElsewhere) { break; }

                // A client that never pauses must not keep the thread that has answered it.
                if (isPipelined) { await pool; }
                if (await ChooseAsync(serve).ConfigureAwait(false) is not { } chosen) { break; }
                ByteSource? unread = await chosen().ConfigureAwait(false);
                if (unread is not null) { await Transport.DiscardAsync(unread).ConfigureAwait(false); }
                if (Response.Closes) { return null; }
            }

            return (byte[])[Format, .. Transport.HandOver()];
        }
        catch (Exception e) when (e is HttpException || IsDisconnect(e))
        {
            // An orderly close would wait until the client has read what is left.
            bool hasTimedOut = Transport.Gone.IsCancellationRequested && !Transport.IsStopping;
            bool hasSentAll = Connection.Features.Get<IInlineSocket>() is { HasUnsent: false };
            if ((hasTimedOut && !hasSentAll) || Memory.IsBlocked) { Connection.Abort(); }
            return null;
        }
        finally
        {
            await pool;
        }
    }

    /// <inheritdoc/>
    public virtual void Dispose()
    {
        Memory.Dispose();
        Transport.Dispose();
    }

    /// <summary>Returns what serves the request that has begun to arrive, or null to hand it over.</summary>
    protected virtual ValueTask<Func<ValueTask<ByteSource?>>?> ChooseAsync(Func<ValueTask<ByteSource?>> serve) =>
        new(serve);

    /// <summary>Called before the first byte of each response is sent.</summary>
    protected virtual void BeforeSending()
    {
    }
}
