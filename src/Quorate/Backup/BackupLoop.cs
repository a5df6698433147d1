using Quorate.Cli;

namespace Quorate.Backup;

/// <summary>Takes one backup, or repeats it for <c>--every</c>.</summary>
internal static class BackupLoop
{
    /// <summary>Runs until it is stopped, or until a backup fails in a way that will not pass.</summary>
    /// <param name="pause">The time between two backups; null for a single one.</param>
    /// <param name="error">Gets the failures after which the loop continues.</param>
    /// <param name="backUp">Takes a backup.</param>
    /// <param name="stop">Ends the loop.</param>
    public static async Task<ExitCode> RunAsync(
        TimeSpan? pause, TextWriter error, Func<Task> backUp, CancellationToken stop)
    {
        if (pause is not { } wait)
        {
            await backUp();
            return ExitCode.Ok;
        }

        for (bool isFirst = true; !stop.IsCancellationRequested; isFirst = false)
        {
            try
            {
                await backUp();
            }
            catch (Exception e) when (MayPass(e, isFirst))
            {
                error.WriteLine(e.Message);
            }
            catch (OperationCanceledException)
            {
                break;
            }

            await Task.Delay(wait, stop).ContinueWith(static _ => { }, TaskScheduler.Default);
        }

        return ExitCode.Ok;
    }

    // The cluster or the storage may be down for a while, or certificate files may be being replaced. Other failures of
    // the first run are more likely mistakes in the command line.
    private static bool MayPass(Exception e, bool isFirst) => e switch
    {
        CliException { Code: ExitCode.CannotConnect or ExitCode.Failed } or StorageOutageException => true,
        BackupKeyException => false,
        CliException { Code: ExitCode.Usage } or CliException { InnerException: IOException } => !isFirst,
        IOException or UnauthorizedAccessException => !isFirst,
        _ => false,
    };
}
