using Quorate.Cli;

namespace Quorate.Backup;

/// <summary>Lets a long command clean up after Ctrl+C or SIGTERM.</summary>
internal static class Interruptible
{
    /// <summary>Runs a command with a token that the first signal cancels.</summary>
    /// <exception cref="CliException">A signal interrupted the command.</exception>
    public static async Task<int> RunAsync(Func<CancellationToken, Task<ExitCode>> command)
    {
        using var signals = new StopSignals();
        try
        {
            return (int)await command(signals.Token);
        }
        catch (Exception e) when (signals.Token.IsCancellationRequested
            && e is OperationCanceledException or CliException)
        {
            throw new CliException(ExitCode.Failed, "The command was interrupted. You can run it again.", e);
        }
    }
}
