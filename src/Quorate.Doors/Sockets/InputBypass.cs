using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Quorate.Doors.Common;

namespace Quorate.Doors.Sockets;

/// <summary>
/// A feature of a <see cref="SocketConnection"/>. A reader that has emptied the input pipe may await this instead of
/// the pipe. It then continues on the thread that receives the next bytes, which never enter the pipe.
/// </summary>
/// <remarks>One thread at a time receives, and the reader waits only at an empty pipe, so bytes keep order.</remarks>
/// <param name="pipe">The connection's input.</param>
internal sealed class InputBypass(PipeReader pipe)
{
    private const int Piped = 0; // The reader must look at the pipe.
    private const int Empty = 1;
    private const int Waiting = 2;

    private int _state;
    private Action? _continuation;
    private ReadOnlyMemory<byte> _delivered;

    /// <summary>The pipe that it bypasses. A layer such as TLS gives its user another one.</summary>
    public PipeReader Pipe => pipe;

    /// <summary>Learns when the reader waits here.</summary>
    public InputWindow.Turn? Turn { get; init; }

    /// <summary>True while the reader waits here.</summary>
    public bool IsWaiting => Volatile.Read(ref _state) == Waiting;

    /// <summary>How often bytes have bypassed the pipe.</summary>
    public long Deliveries { get; private set; }

    /// <summary>Begins the use by one reader, which must check the token before each wait.</summary>
    /// <param name="stop">Ends a wait without bytes.</param>
    public CancellationTokenRegistration Begin(CancellationToken stop)
    {
        NotePiped(); // An earlier reader may have left something.
        return stop.UnsafeRegister(static self => ((InputBypass)self!).NotePiped(), this);
    }

    /// <summary>As <see cref="PipeReader.TryRead"/>. The reader may wait here only after this has failed.</summary>
    public bool TryReadPipe(out ReadResult read)
    {
        read = default;
        if (Interlocked.CompareExchange(ref _state, Empty, Piped) != Piped || !pipe.TryRead(out read)) { return false; }
        Volatile.Write(ref _state, Piped); // The reader may leave some of it.
        return true;
    }

    /// <summary>Waits for the next bytes.</summary>
    public Awaiter GetAwaiter() => new(this);

    /// <summary>Runs the reader with these bytes. False: it does not wait, so they must go into the pipe.</summary>
    public bool TryDeliver(ReadOnlyMemory<byte> bytes)
    {
        if (Interlocked.CompareExchange(ref _state, Empty, Waiting) != Waiting) { return false; }
        _delivered = bytes;
        Deliveries++;
        _continuation!();
        return true;
    }

    /// <summary>Follows each flush of the pipe, and its completion. It runs the reader if that waits here.</summary>
    public void NotePiped()
    {
        if (Interlocked.Exchange(ref _state, Piped) == Waiting) { _continuation!(); }
    }

    /// <summary>One wait of the reader.</summary>
    internal readonly struct Awaiter(InputBypass bypass) : ICriticalNotifyCompletion
    {
        /// <summary>True if the reader must look at the pipe again.</summary>
        public bool IsCompleted => Volatile.Read(ref bypass._state) == Piped;

        /// <summary>Returns bytes that the reader must copy at once, or none if it must look at the pipe.</summary>
        public ReadOnlyMemory<byte> GetResult()
        {
            ReadOnlyMemory<byte> bytes = bypass._delivered;
            bypass._delivered = default;
            return bytes;
        }

        /// <inheritdoc/>
        public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

        /// <inheritdoc/>
        public void UnsafeOnCompleted(Action continuation)
        {
            bypass._continuation = continuation;
            bypass.Turn?.NoteDrained();
            if (Interlocked.CompareExchange(ref bypass._state, Waiting, Empty) == Empty) { return; }
            ThreadPool.UnsafeQueueUserWorkItem(static next => next(), continuation, preferLocal: false);
        }
    }
}
