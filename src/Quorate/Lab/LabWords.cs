using System.Globalization;
using Quorate.Checking.Live;

namespace Quorate.Lab;

/// <summary>The messages of the lab, which are the same for real processes and for the simulation.</summary>
internal static class LabWords
{
    /// <summary>Describes a step that was done.</summary>
    /// <param name="step">The step.</param>
    /// <param name="node">The name of its node, or of the first node of its link.</param>
    /// <param name="to">The name of the second node of its link.</param>
    /// <param name="isLeader">The node was the leader.</param>
    public static string Done(LabStep step, string node, string to, bool isLeader)
    {
        string name = isLeader ? $"{node} (the leader)" : node;
        string link = step.IsOneWay ? $"the link from {node} to {to}" : $"the link between {node} and {to}";
        string amount = string.Create(CultureInfo.InvariantCulture, $"{step.Value} {step.Action.Unit}");
        string seconds = string.Create(CultureInfo.InvariantCulture, $"{Math.Abs(step.Value) / 1000} s");
        return step.Action.Do switch
        {
            "kill" => $"{name} was killed",
            "restart" => $"{node} is restarting",
            "pause" => $"{name} is paused",
            "resume" => $"{node} was resumed",
            "isolate" => $"{name} is isolated from its peers",
            "power-cut" => $"{name} lost power",
            "power-cut-all" => "all members lost power",
            "slow-disk" when step.Value == 0 => $"{node} has no fsync delay",
            "slow-disk" => $"{node} has an fsync delay of {amount}",
            "clock" when step.Value == 0 => $"the clock of {node} is correct",
            "clock" => $"the clock of {node} is {seconds} {(step.Value > 0 ? "ahead" : "behind")}",
            "clock-rate" => $"the clocks of {node} run at {amount}",
            "lose-answers" => $"the replies of {node} to the lab's clients are dropped",
            "cut" => $"{link} is cut",
            "slow" => $"{link} has {amount} of added latency",
            "thin" => $"{link} is throttled to {amount}",
            "reset" => $"the connection between {node} and {to} was reset",
            "mend-link" => $"{link} is healed",
            "mend-node" => $"{node} is healed",
            "mend" => "all faults are healed",
            _ => step.Action.Title,
        };
    }

    /// <summary>Describes a load.</summary>
    public static string Of(LoadSettings load)
    {
        if (!load.IsOn) { return "load stopped"; }
        string reads = load.HasEventualReads ? ", eventual reads" : "";
        string bug = load.HasPlantedBug ? ", with a planted bug" : "";
        string target = load.TargetNode == LoadSettings.AnyNode ? "any member" : load.TargetNode;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"load: {load.Name}, {load.Clients} clients, {load.Rate} requests/s each{reads}, sent to {target}{bug}");
    }

    /// <summary>Explains that no node has the role that a step names.</summary>
    public static string NoSuchNode(string? role) => $"The cluster has no {role} at the moment.";

    /// <summary>Explains that a step needs a running node.</summary>
    public static string NotRunning(string node) => $"{node} is not running.";

    /// <summary>Explains that a step needs a stopped node.</summary>
    public static string AlreadyRunning(string node) => $"{node} is already running.";

    /// <summary>Explains that a step needs a paused node.</summary>
    public static string NotPaused(string node) => $"{node} is not paused.";
}
