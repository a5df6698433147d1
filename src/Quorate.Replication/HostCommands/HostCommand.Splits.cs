using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The commands of a split, in which a parent shard gives some of its hash slots to a new child shard. The steps of a
/// split are entries in the parent's log. Requests for a split and progress reports are proposed to the cluster group,
/// which stores the cluster's metadata. Below <see cref="FeatureLevel.Splits"/> these commands have no effect.
/// </summary>
internal static partial class HostCommand
{
    private const byte ReportSplitKind = 11;
    private const byte PrepareSplitKind = 12;
    private const byte SplitKind = 13;
    private const byte TrimKind = 14;

    // This kind requires FeatureLevel.AutomaticSplits.
    private const byte BeginSplitKind = 19;

    // These kinds require FeatureLevel.KeyspaceGrowth.
    private const byte ConvertRowsKind = 60;
    private const byte GrowthKind = 61;

    /// <summary>Encodes the command that calls <see cref="ISplitMachine.ConvertRows"/>. No body.</summary>
    public static ReadOnlyMemory<byte> ConvertRows() => NewCommand(ConvertRowsKind).WrittenMemory;

    /// <summary>True for a command that <see cref="ConvertRows"/> has encoded.</summary>
    public static bool IsConvertRows(ReadOnlySpan<byte> command) => command is [0, ConvertRowsKind];

    /// <summary>
    /// Encodes a step of adding shards to a keyspace, for the cluster group. Body: the keyspace's first shard varuint |
    /// step u8 | percent converted varuint | number of members declared lost varuint.
    /// </summary>
    public static ReadOnlyMemory<byte> Growth(PlacementChange.Growth growth)
    {
        ByteWriter command = NewCommand(GrowthKind);
        command.VarUInt(growth.Keyspace.Value);
        command.U8((byte)growth.Step);
        command.VarUInt((ulong)growth.Percent);
        command.VarUInt((ulong)growth.LostCount);
        return command.WrittenMemory;
    }

    /// <summary>
    /// Encodes the request for a split, for the cluster group. Body: shard varuint | the new shard's first slot
    /// varuint.
    /// </summary>
    public static ReadOnlyMemory<byte> BeginSplit(PlacementChange.BeginSplit split)
    {
        ByteWriter command = NewCommand(BeginSplitKind);
        command.VarUInt(split.Shard.Value);
        command.VarUInt((ulong)split.Slot);
        return command.WrittenMemory;
    }

    /// <summary>Encodes a progress report of a split, for the cluster group. Body: child varuint | stage u8.</summary>
    public static ReadOnlyMemory<byte> ReportSplit(PlacementChange.Split report)
    {
        ByteWriter command = NewCommand(ReportSplitKind);
        command.VarUInt(report.Child.Value);
        command.U8((byte)report.Stage);
        return command.WrittenMemory;
    }

    /// <summary>
    /// Encodes a step of a split, for the parent's log. Body: child varuint | first slot varuint | initial voters: n
    /// varuint, n x u64.
    /// </summary>
    public static ReadOnlyMemory<byte> Split(SplitStep step)
    {
        ByteWriter command = NewCommand(step.Kind switch
        {
            SplitStepKind.Prepare => PrepareSplitKind,
            SplitStepKind.Split => SplitKind,
            SplitStepKind.Trim => TrimKind,
            _ => throw Invariant.Unreachable(step.Kind),
        });
        command.VarUInt(step.Child.Value);
        command.VarUInt((ulong)step.Slot);
        command.VarUInt((ulong)step.Nodes.Length);
        foreach (NodeId node in step.Nodes) { command.U64(node.Value); }
        return command.WrittenMemory;
    }

    /// <summary>
    /// True if the command needs its own entry, because applying the command reopens the state machine or moves the
    /// state machine's rows.
    /// </summary>
    public static bool NeedsOwnEntry(ReadOnlySpan<byte> command) => command is [0, SplitKind or ConvertRowsKind, ..];

    /// <summary>Decodes a step of a split. Returns null for any other command, and for a malformed command.</summary>
    public static SplitStep? ReadSplit(ReadOnlySpan<byte> command)
    {
        if (command is not [0, PrepareSplitKind or SplitKind or TrimKind, ..]) { return null; }
        SplitStepKind kind = command[1] switch { PrepareSplitKind => SplitStepKind.Prepare, SplitKind => SplitStepKind.Split, _ => SplitStepKind.Trim };
        var reader = new ByteReader(command[2..]);
        var child = new ShardId(reader.VarUInt());
        int slot = reader.ReadCount(SlotRange.Count - 1);
        ImmutableArray<NodeId>.Builder nodes =
            ImmutableArray.CreateBuilder<NodeId>(reader.ReadCount(reader.Remaining / 8));
        while (nodes.Count < nodes.Capacity) { nodes.Add(new(reader.U64())); }
        return reader.AtEnd && slot > 0 ? new(kind, child, slot, nodes.MoveToImmutable()) : null;
    }

    private static PlacementChange.Growth? ReadGrowth(ReadOnlySpan<byte> command, int level)
    {
        var reader = new ByteReader(command[2..]);
        var growth = new PlacementChange.Growth(
            new(reader.VarUInt()), (GrowthStep)reader.U8(), reader.ReadCount(100), reader.ReadCount(int.MaxValue));
        return reader.AtEnd && growth.Step <= GrowthStep.Abandon && level >= FeatureLevel.KeyspaceGrowth
            ? growth
            : null;
    }

    private static PlacementChange.BeginSplit? ReadBeginSplit(ReadOnlySpan<byte> command, int level)
    {
        var reader = new ByteReader(command[2..]);
        var split = new PlacementChange.BeginSplit(new(reader.VarUInt()), reader.ReadCount(SlotRange.Count - 1));
        return reader.AtEnd && split.Slot > 0 && level >= FeatureLevel.AutomaticSplits ? split : null;
    }

    /// <summary>Reads what <see cref="ReportSplit"/> wrote; null for any other command.</summary>
    public static PlacementChange.Split? ReadSplitReport(ReadOnlySpan<byte> command)
    {
        if (command is not [0, ReportSplitKind, ..]) { return null; }
        var reader = new ByteReader(command[2..]);
        var report = new PlacementChange.Split(new(reader.VarUInt()), (SplitStage)reader.U8());
        return reader.AtEnd && report.Stage is > SplitStage.Begun and <= SplitStage.Refused ? report : null;
    }
}

/// <summary>The steps of a split in the parent's log.</summary>
internal enum SplitStepKind
{
    /// <summary>The state machine collects what it needs for the split, such as the number of keys that move.</summary>
    Prepare,

    /// <summary>The parent gives the slots to the child.</summary>
    Split,

    /// <summary>The parent deletes the rows of those slots.</summary>
    Trim,
}

/// <summary>A step of a split.</summary>
/// <param name="Kind">The step.</param>
/// <param name="Child">The new shard.</param>
/// <param name="Slot">The new shard's first slot.</param>
/// <param name="Nodes">The nodes of the new shard's initial voters. An empty list abandons the split.</param>
internal sealed record SplitStep(SplitStepKind Kind, ShardId Child, int Slot, ImmutableArray<NodeId> Nodes);
