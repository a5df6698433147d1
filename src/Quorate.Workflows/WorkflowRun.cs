using System.Text.Json.Serialization;

namespace Quorate.Workflows;

/// <summary>The status of a run.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<RunStatus>))]
public enum RunStatus
{
    /// <summary>The steps are being executed.</summary>
    [JsonStringEnumMemberName("running")]
    Running = 0,

    /// <summary>A step failed permanently or the run was canceled, and the steps are being undone.</summary>
    [JsonStringEnumMemberName("compensating")]
    Compensating = 1,

    /// <summary>All steps succeeded.</summary>
    [JsonStringEnumMemberName("completed")]
    Completed = 2,

    /// <summary>All steps that were started have been undone.</summary>
    [JsonStringEnumMemberName("compensated")]
    Compensated = 3,
}

/// <summary>A snapshot of a run at the time when it was read.</summary>
public sealed class WorkflowRun<TState>
{
    internal WorkflowRun(string id, TState state, Runs.RunRecord record) => (Id, State, Record) = (id, state, record);

    /// <summary>The id of the run.</summary>
    public string Id { get; }

    /// <summary>The state after the last recorded step.</summary>
    public TState State { get; }

    /// <summary>The status of the run.</summary>
    public RunStatus Status => Record.Status;

    /// <summary>True if the run is completed or compensated.</summary>
    public bool HasEnded => Record.HasEnded;

    /// <summary>The step that is running or waiting to run, or null if the run has ended.</summary>
    public string? Step => Record.Next.IsEmpty ? null : Record.Next[0];

    /// <summary>The error of the last attempt of the current step, or null if no attempt has failed.</summary>
    public string? Error => Record.Error;

    /// <summary>The reason why the run is compensating or was compensated.</summary>
    public string? Reason => Record.Reason;

    /// <summary>The time at which the run continues, if it is waiting for a timer or a retry.</summary>
    public DateTimeOffset? Due => Record.Due;

    internal Runs.RunRecord Record { get; }
}
