using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>
/// Maps the node names of a recorded run to the nodes of a replay, which may elect another leader. If n1 was killed as
/// the leader and n3 leads in the replay, the two swap names, so that a later <c>restart n1</c> restarts n3.
/// </summary>
internal sealed class ReplayNames
{
    private readonly Dictionary<string, string> _actual = [];

    /// <summary>Returns a recorded step with the names of the replay.</summary>
    /// <param name="step">The step, which is about to run.</param>
    /// <param name="leader">The name of the current leader, or null if there is none.</param>
    public LabStep Map(LabStep step, string? leader)
    {
        if (step.RecordedLeader is { } recorded && leader is not null)
        {
            string other = _actual.FirstOrDefault(pair => pair.Value == leader).Key ?? leader;
            (_actual[other], _actual[recorded]) = (Map(recorded), leader);
        }

        return step with
        {
            Node = step.Node is null ? null : Map(step.Node),
            To = step.To is null ? null : Map(step.To),
        };
    }

    /// <summary>Returns a recorded load with the names of the replay.</summary>
    public LoadSettings Map(LoadSettings load) => load with { TargetNode = Map(load.TargetNode) };

    private string Map(string name) => _actual.GetValueOrDefault(name, name);
}
