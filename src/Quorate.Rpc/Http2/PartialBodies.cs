using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Common;

namespace Quorate.Rpc.Http2;

/// <summary>
/// Collects the unary requests of one connection that arrive in several frames, and counts them against the memory
/// budget until their calls end. It also counts the unread requests of streaming calls, under the connection's lock.
/// Any thread may call <see cref="End"/>; the rest is for the reading loop.
/// </summary>
/// <param name="context">The connection.</param>
/// <param name="memory">The budget. Null for another member's connection, whose clients that member limits.</param>
/// <param name="clock">The connection's clock.</param>
internal sealed class PartialBodies(ConnectionContext context, RequestMemory? memory, DoorScheduler clock) : IDisposable
{
    private const int Copies = 3; // The frames, the parsed message, and the command for the log.
    private const int MinLimitBytes = 32 * 1024 * 1024;

    private readonly Lock _gate = new();
    private MemoryClient? _client;
    private long _heldBytes; // Of requests that arrive or run.
    private long _unreadBytes;
    private string _unreadKeyspace = "";
    private bool _hasGrown;

    /// <summary>The keyspace for which it takes memory, once it holds none for another.</summary>
    public string Keyspace { get; set; } = "";

    /// <summary>The bytes of the requests that are not whole yet.</summary>
    public int Bytes { get; private set; }

    /// <summary>The limit for one connection, which may hold the overdraft of its queue.</summary>
    public long MaxHeldBytes => memory is null ? long.MaxValue : Math.Max(MinLimitBytes, memory.Bytes / Copies);

    // Growth restarts the stall timeout, so the share grows in steps that a client which only trickles does not reach.
    private long Needed => Copies * (_heldBytes < RequestMemory.SmallBytes
        ? _heldBytes / Allowance * Allowance
        : _heldBytes / RequestMemory.SmallBytes * RequestMemory.SmallBytes);

    private int Allowance => field > 0 ? field : field = ConnectionAllowance.Of(context);

    /// <summary>True if the other requests of the connection leave no room for this one.</summary>
    public bool Exceeds(Http2Stream stream) => Volatile.Read(ref _heldBytes) - stream.HeldBytes > MaxHeldBytes;

    /// <summary>Adds the payload of a frame to its request.</summary>
    public void Append(Http2Stream stream, in ReadOnlySequence<byte> payload)
    {
        int length = (int)payload.Length;
        stream.Append(payload);
        (Bytes, stream.HeldBytes, _hasGrown) = (Bytes + length, stream.HeldBytes + length, true);
        lock (_gate) { _heldBytes += length; }
    }

    /// <summary>Releases the frames of a request.</summary>
    public void Drop(Http2Stream stream) => Bytes -= stream.DropBody();

    /// <summary>Takes memory for what has arrived. The connection reads nothing more until it has that memory.</summary>
    public ValueTask ReserveAsync() => _hasGrown && memory is not null ? GrowAsync(memory) : default;

    /// <summary>Returns the memory of a call that has ended.</summary>
    public void End(Http2Stream stream)
    {
        if (stream.HeldBytes == 0) { return; }
        lock (_gate)
        {
            (_heldBytes, stream.HeldBytes) = (_heldBytes - stream.HeldBytes, 0);
            _client?.Requests.Shrink(Needed);
        }
    }

    /// <summary>Counts bytes of a streaming call. False if they exceed the connection's limit or the budget.</summary>
    /// <remarks>They cannot wait: the call may need a later frame, a window update, before it reads them.</remarks>
    public bool TryAddUnread(long bytes, long limit) => _unreadBytes + bytes <= limit && TryChangeUnread(bytes);

    /// <summary>Releases bytes that a streaming call has read or left.</summary>
    public void RemoveUnread(long bytes) => TryChangeUnread(-bytes);

    /// <inheritdoc/>
    public void Dispose() => _client?.Dispose();

    private bool TryChangeUnread(long bytes)
    {
        if (_unreadBytes < Allowance) { _unreadKeyspace = Keyspace; }
        long change = (((_unreadBytes + bytes) / Allowance) - (_unreadBytes / Allowance)) * Allowance;
        if (change != 0 && memory?.TryCountUnread(_unreadKeyspace, change, _unreadBytes) == false) { return false; }
        _unreadBytes += bytes;
        return true;
    }

    private async ValueTask GrowAsync(RequestMemory budget)
    {
        _hasGrown = false;
        long needed;
        MemoryShare share;
        lock (_gate)
        {
            if ((needed = Needed) == 0) { return; }
            if (_client is { Requests.Bytes: 0 } && _client.Keyspace != Keyspace) { _client = null; }
            _client ??= new(budget, clock, $"{context.RemoteEndPoint}", context.Abort)
            {
                Keyspace = Keyspace,
                Input = context.Features.Get<InputWindow.Turn>(),
            };
            share = _client.Requests;
        }

        if (!share.TryGrow(needed)) { await share.GrowAsync(needed, context.ConnectionClosed).ConfigureAwait(false); }
        if (Bytes > 0) { share.NoteWaitForClient(); }
        else { share.NoteProgress(); }
        lock (_gate) { share.Shrink(Needed); } // Calls may have ended meanwhile.
    }
}
