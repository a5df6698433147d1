using System.Runtime.InteropServices;

namespace Quorate.Cli;

/// <summary>
/// Detects that the program that reads the standard output has exited, as in <c>quorate watch key | head -1</c>.
/// .NET ignores SIGPIPE, and its console streams discard such writes without an error.
/// </summary>
internal static partial class OutputPipe
{
    private const int StandardOutput = 1;
    private const short PollOut = 0x4;
    private const short PollError = 0x8;
    private const short PollHangUp = 0x10;

    /// <summary>True if the writer is the standard output and its reader is gone. Always false on Windows.</summary>
    public static bool IsClosed(TextWriter output)
    {
        if (Platform.IsWindows || !ReferenceEquals(output, Console.Out)) { return false; }
        var descriptor = new PollDescriptor { Descriptor = StandardOutput, Events = PollOut };
        return Poll(ref descriptor, 1, 0) > 0 && (descriptor.Found & (PollError | PollHangUp)) != 0;
    }

    /// <summary>Stops a command, as Ctrl+C does, if its output is closed.</summary>
    public static void CancelIfClosed(TextWriter output, CancellationTokenSource stop)
    {
        if (IsClosed(output)) { stop.Cancel(); }
    }

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollDescriptor descriptors, nuint count, int milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollDescriptor
    {
        public int Descriptor;
        public short Events;
        public short Found;
    }
}
