using System.CommandLine;
using Quorate.Cli;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Keyspaces;

/// <summary>The options that tie a keyspace to a label.</summary>
internal sealed class LabelOptions
{
    /// <summary>The replication factor of a new keyspace that has a label, unless another one is given.</summary>
    public const int UsualReplicas = 3;

    /// <summary>Ties the keyspace.</summary>
    public Option<string> Label { get; } = new("--label")
    {
        Description = "Place the keyspace on the members that have this label in --labels. It needs a replication "
            + $"factor, which is {UsualReplicas} by default for a new keyspace.",
        HelpName = "label",
    };

    /// <summary>Unties the keyspace.</summary>
    public Option<bool> NoLabel { get; } = new("--no-label")
    {
        Description = "Untie the keyspace from its label, so that any member can hold it.",
    };

    /// <summary>Refuses a cluster that may have members of an older release, which would ignore the label.</summary>
    public static void DemandLevel(PlacementStatusResponse status)
    {
        if (status.FeatureLevel >= FeatureLevel.Labels) { return; }
        throw new CliException(
            ExitCode.Precondition,
            $"Labels need feature level {FeatureLevel.Labels}, but the cluster is at level {status.FeatureLevel}. "
            + "Nothing was changed. Upgrade and start all members first.");
    }

    /// <summary>The label; empty to untie the keyspace; null if neither option was given.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="isOnAll">True if it asks for a replica on every member.</param>
    public string? Parse(ParseResult parsed, bool isOnAll)
    {
        bool unties = parsed.GetResult(NoLabel) is not null && parsed.GetValue(NoLabel);
        if (parsed.GetValue(Label) is not { } label) { return unties ? "" : null; }
        string? problem = unties ? "Give either --label or --no-label"
            : !MemberLabels.IsValidLabel(label) ? $"--label is '{label}', but {MemberLabels.SyntaxRule}"
            : isOnAll ? "A keyspace with --label cannot be on all members; give --replicas 1, 3, 5 or 7"
            : null;
        return problem is null ? label : throw new CliException(ExitCode.Usage, $"{problem}. Nothing was changed.");
    }
}
