using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Node.Files;

namespace Quorate.Node.Sockets;

// The Linux calls (epoll(7), recv(2), send(2)) with which one thread both waits for sockets and serves them. In
// contrast, .NET's Socket class waits on one thread and runs the continuations on other threads.
internal static partial class SocketCalls
{
    public const uint Readable = 0x1; // EPOLLIN.
    public const uint Writable = 0x4; // EPOLLOUT.
    public const uint PeerClosed = 0x2000; // EPOLLRDHUP: the other side has stopped sending.
    public const uint ErrorOrHangUp = 0x8 | 0x10; // EPOLLERR | EPOLLHUP: reported even if not requested.
    public const uint EdgeTriggered = 1u << 31; // EPOLLET: edge-triggered, so each arrival is reported once.

    public const int Interrupted = Libc.Interrupted;
    public const int WouldBlock = 11; // EAGAIN.

    private const int ControlAdd = 1;
    private const int ControlModify = 3;
    private const int NonBlockingFlags = 0x40 | 0x4000; // MSG_DONTWAIT | MSG_NOSIGNAL.
    private const int MoreFlag = 0x8000; // MSG_MORE.
    private const int CloseOnExec = 0x80000;

    // In struct epoll_event, 64 bits of data follow 32 bits of events. There is padding between them, except on x86-64.
    // The offset is in 32-bit words.
    private static readonly int DataOffset = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 1 : 2;

    /// <exception cref="IOException">The system is out of file descriptors or memory.</exception>
    public static SafeFileHandle NewEpoll() => ThrowIfInvalid(EpollCreate(CloseOnExec), "epoll_create1");

    // Returns an eventfd that is always readable.
    public static SafeFileHandle NewEventFd() => ThrowIfInvalid(EventFd(1, CloseOnExec), "eventfd");

    /// <exception cref="IOException">The kernel refused the registration, as when it is out of memory.</exception>
    public static void Register(SafeFileHandle poll, SafeHandle descriptor, uint events, long data)
    {
        if (Control(poll, ControlAdd, descriptor, events, data) != 0) { throw Failure("epoll_ctl"); }
    }

    // Rearms a registration, so that its current readiness is reported again.
    public static void Rearm(SafeFileHandle poll, SafeHandle descriptor, uint events, long data) => _ = Control(poll, ControlModify, descriptor, events, data);

    // Waits for events, stores as many as fit into `ready`, and returns their number. Returns 0 if a signal interrupted
    // the wait.
    public static int WaitForEvents(SafeFileHandle poll, Span<(uint Events, long Data)> ready)
    {
        Span<uint> items = stackalloc uint[4 * ready.Length];
        int count = Math.Max(0, EpollWait(poll, items, ready.Length, -1));
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<uint> item = items[((DataOffset + 2) * i)..];
            ready[i] = (item[0], item[DataOffset] | ((long)item[DataOffset + 1] << 32));
        }

        return count;
    }

    // Returns the number of bytes received, 0 at the end of the stream, or the negated errno.
    public static int Receive(SafeSocketHandle socket, Span<byte> to)
    {
        nint received = Receive(socket, to, to.Length, NonBlockingFlags);
        return received >= 0 ? (int)received : -Marshal.GetLastPInvokeError();
    }

    // Returns the number of bytes accepted, or the negated errno. With `moreFollows`, the kernel may delay the bytes to
    // fill a packet.
    public static int Send(SafeSocketHandle socket, ReadOnlySpan<byte> bytes, bool moreFollows)
    {
        nint sent = Send(socket, bytes, bytes.Length, moreFollows ? NonBlockingFlags | MoreFlag : NonBlockingFlags);
        return sent >= 0 ? (int)sent : -Marshal.GetLastPInvokeError();
    }

    private static int Control(SafeFileHandle poll, int operation, SafeHandle descriptor, uint events, long data)
    {
        Span<uint> item = stackalloc uint[4];
        item[0] = events;
        item[DataOffset] = (uint)data;
        item[DataOffset + 1] = (uint)(data >> 32);
        return EpollControl(poll, operation, descriptor, item);
    }

    private static SafeFileHandle ThrowIfInvalid(SafeFileHandle handle, string call) => handle.IsInvalid ? throw Failure(call) : handle;

    private static IOException Failure(string call) => new($"{call}: {Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError())}");

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial SafeFileHandle EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial SafeFileHandle EventFd(uint initial, int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int EpollControl(SafeFileHandle poll, int operation, SafeHandle descriptor, Span<uint> item);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static partial int EpollWait(SafeFileHandle poll, Span<uint> items, int maxEvents, int timeout);

    [LibraryImport("libc", EntryPoint = "recv", SetLastError = true)]
    private static partial nint Receive(SafeSocketHandle socket, Span<byte> to, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "send", SetLastError = true)]
    private static partial nint Send(SafeSocketHandle socket, ReadOnlySpan<byte> bytes, nint length, int flags);
}
