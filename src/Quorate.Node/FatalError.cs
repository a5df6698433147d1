using Quorate.Core;

namespace Quorate.Node;

/// <summary>
/// The reason why a node stopped itself. The node acknowledges no request afterwards, and the process must exit.
/// </summary>
/// <param name="Cause">The exception.</param>
public sealed record FatalError(Exception Cause)
{
    /// <summary>The exit code for corruption: durable data does not read back as it was written.</summary>
    public const int IntegrityExitCode = 12;

    /// <summary>The process's exit code: 12 for damaged or lost files, and 1 for everything else.</summary>
    public int ExitCode => Cause is DiskException { Fault: DiskFault.NotFound } ? IntegrityExitCode : ExitCodeOf(Cause);

    /// <summary>
    /// Returns the exit code for an exception thrown by <see cref="NodeRuntime.Start"/>: 12 for a corrupt file, and
    /// otherwise 1.
    /// </summary>
    public static int ExitCodeOf(Exception cause)
    {
        for (Exception? e = cause; e is not null; e = e.InnerException)
        {
            if (e is CorruptFileException) { return IntegrityExitCode; }
        }

        return 1;
    }
}
