using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Quorate.Dev;

/// <summary>Notices the end of the process that has started this one, however it ends.</summary>
/// <remarks>Linux's death signal would not do, because it follows the parent's thread and not its process.</remarks>
internal static partial class ParentProcess
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Calls an action once the parent has ended.</summary>
    public static void Watch(Action ended)
    {
        var watcher = new Thread(() =>
        {
            if (Platform.IsWindows) { WaitOnWindows(); }
            else { WaitOnUnix(); }
            ended();
        })
        { IsBackground = true, Name = "quorate-parent" };
        watcher.Start();
    }

    /// <summary>Calls the imports of Unix, for <c>doctor</c>.</summary>
    public static bool CanWatch() => ParentId() >= 0 && SessionOf(0) >= 0;

    private static void WaitOnUnix()
    {
        // A parent in another session has adopted this process, unless this one has begun a session itself.
        (int parent, int session) = (ParentId(), SessionOf(0));
        if (session != Environment.ProcessId && SessionOf(parent) != session) { return; }
        while (ParentId() == parent) { Thread.Sleep(Interval); }
    }

    private static void WaitOnWindows()
    {
        nint[] basics = new nint[6]; // PROCESS_BASIC_INFORMATION, which ends with the parent's id.
        _ = NtQueryInformationProcess(process: -1, kind: 0, basics, basics.Length * nint.Size, out _);
        try
        {
            using var parent = Process.GetProcessById((int)basics[^1]);
            parent.WaitForExit();
        }
        catch (ArgumentException)
        {
            // It has ended already.
        }
    }

    [LibraryImport("libc", EntryPoint = "getppid")]
    private static partial int ParentId();

    [LibraryImport("libc", EntryPoint = "getsid")]
    private static partial int SessionOf(int process);

    [LibraryImport("ntdll")]
    private static partial int NtQueryInformationProcess(
        nint process, int kind, [Out] nint[] information, int length, out int written);
}
