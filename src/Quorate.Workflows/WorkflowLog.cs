using Microsoft.Extensions.Logging;

namespace Quorate.Workflows;

/// <summary>The engine's log events. They do not include a run's state, which may hold personal data.</summary>
internal static partial class WorkflowLog
{
    [LoggerMessage(1, LogLevel.Warning, "Attempt {Attempt} of the step {Step} of {Workflow}/{Run} failed.")]
    public static partial void StepFailed(
        this ILogger logger, Exception error, string workflow, string run, string step, int attempt);

    [LoggerMessage(2, LogLevel.Error, "Attempt {Attempt} to compensate the step {Step} of {Workflow}/{Run} failed.")]
    public static partial void CompensationFailed(
        this ILogger logger, Exception error, string workflow, string run, string step, int attempt);

    [LoggerMessage(3, LogLevel.Information, "The step {Step} of {Workflow}/{Run} will be retried at {Due:O}.")]
    public static partial void RetryScheduled(
        this ILogger logger, string workflow, string run, string step, DateTimeOffset? due);

    [LoggerMessage(4, LogLevel.Information, "The run {Workflow}/{Run} compensates its steps: {Reason}")]
    public static partial void RunCompensating(this ILogger logger, string workflow, string run, string? reason);

    [LoggerMessage(5, LogLevel.Debug, "The run {Workflow}/{Run} ended as {Status}.")]
    public static partial void RunEnded(this ILogger logger, string workflow, string run, RunStatus status);

    [LoggerMessage(6, LogLevel.Warning, "The workflow engine has no lease in the cluster. It will try again.")]
    public static partial void EngineDisconnected(this ILogger logger, Exception error);
}
