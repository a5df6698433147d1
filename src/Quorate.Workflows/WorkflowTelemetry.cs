using System.Diagnostics;

namespace Quorate.Workflows;

/// <summary>
/// The traces of workflows. Each attempt of a step is an activity in the trace that started the run. To collect them
/// with OpenTelemetry, call <c>AddSource(WorkflowTelemetry.Name)</c>.
/// </summary>
public static class WorkflowTelemetry
{
    /// <summary>The name of the activity source.</summary>
    public const string Name = "Quorate.Workflows";

    internal static readonly ActivitySource Activities = new(Name);
}
