using System.Buffers;
using System.IO.Pipelines;
using Quorate.Amqp.Door.Wire;
using Quorate.Doors.Common;
using Quorate.Doors.Sockets;

namespace Quorate.Amqp.Door.Connections;

/// <summary>The frames that a connection has yet to send, and their share of the memory budget.</summary>
/// <param name="pipe">The connection's output.</param>
/// <param name="memory">The connection's memory.</param>
/// <param name="wake">Gives the connection a turn.</param>
/// <param name="gone">Cancelled when the connection has ended.</param>
internal sealed class Output(PipeWriter pipe, MemoryClient memory, Action wake, CancellationToken gone)
{
    private readonly Pending<FlushResult> _flush = new(wake);
    private readonly Pending<bool> _growth = new(wake);
    private long _sent;
    private long _messagesEnd; // Where the last message ends, counted from the first byte that was sent.

    /// <summary>Takes the frames.</summary>
    public FrameWriter Frames { get; } = new();

    /// <summary>True once the client can receive nothing more.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>True if the socket has taken all frames.</summary>
    public bool IsIdle => Frames.Length == 0 && !_flush.IsActive && !IsBroken;

    /// <summary>True if no further message can be written now.</summary>
    public bool IsFull => IsBroken || _flush.IsActive || _growth.IsActive || Frames.Length >= memory.SmallBytes;

    /// <summary>True if the client has so many unread answers that its requests must wait.</summary>
    public bool IsBackedUp => _sent + Frames.Length - Math.Max(_sent, _messagesEnd) > memory.SmallBytes;

    /// <summary>Makes room for a message. If that fails, the connection gets a turn when it should try again.</summary>
    /// <param name="bytes">The size of its properties and its body.</param>
    public bool TryReserve(int bytes)
    {
        if (IsFull) { return false; }
        int size = Frames.SizeOfMessage(bytes);
        int capacity = FrameWriter.CapacityFor(Frames.Length + size);
        if (size > memory.SmallBytes && !memory.Replies.TryGrow(capacity))
        {
            _growth.Start(GrowAsync(capacity));
            return false;
        }

        Frames.Reserve(size);
        return true;
    }

    /// <summary>Notes that the frames so far end with a message, which had room.</summary>
    public void NoteMessage() => _messagesEnd = _sent + Frames.Length;

    /// <summary>Takes the results of waits. The connection calls it at the start of a turn.</summary>
    public void Resume()
    {
        _growth.TryTake(out _);
        if (_flush.TryTake(out FlushResult flushed)) { IsBroken |= flushed.IsCompleted; }
    }

    /// <summary>Sends as much as the socket takes. The connection gets a turn when there is room again.</summary>
    public void Send()
    {
        bool wasFull = IsFull;
        while (Frames.Length > 0 && !_flush.IsActive && !IsBroken)
        {
            int length = (pipe as SocketWriter)?.SendNow(Frames.Written) ?? 0;
            if (length == 0)
            {
                // The pipe gets a large message in pieces, so that it is not in memory twice.
                length = Math.Min(Frames.Length, 2 * memory.SmallBytes);
                pipe.Write(Frames.Written[..length]);
                ValueTask<FlushResult> flush = memory.WatchAsync(pipe.FlushAsync(gone));
                if (flush.IsCompletedSuccessfully) { IsBroken = flush.Result.IsCompleted; }
                else { _flush.Start(flush); }
            }

            Frames.Consume(length);
            _sent += length;
        }

        if (IsBroken) { Close(); }
        if (wasFull && !IsFull) { wake(); }
    }

    /// <summary>Returns the memory of sent messages. The connection calls it at the end of a turn.</summary>
    public void Trim()
    {
        if (Frames.Length == 0 && !_growth.IsActive) { memory.Replies.Shrink(0); }
    }

    /// <summary>Discards the unsent frames, and all later ones.</summary>
    public void Close()
    {
        IsBroken = true;
        Frames.Consume(Frames.Length);
    }

    private async ValueTask<bool> GrowAsync(int bytes)
    {
        await memory.Replies.GrowAsync(bytes, gone).ConfigureAwait(false);
        return true;
    }
}
