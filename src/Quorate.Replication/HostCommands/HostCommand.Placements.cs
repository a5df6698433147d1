using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Encodes and decodes the commands that change the placement map, which says which nodes should hold each shard. Each
/// factory method encodes the <see cref="PlacementChange"/> that describes its effect. An "expected version" is the
/// version of the shard's desired replicas that the proposer saw. Below <see cref="FeatureLevel.Placements"/> the
/// commands have no effect.
/// </summary>
internal static partial class HostCommand
{
    private const byte BeginPlacementsKind = 6;
    private const byte PlaceKind = 7;
    private const byte ReportMembersKind = 8;

    // These kinds require FeatureLevel.Copies.
    private const byte DescribeKind = 9;
    private const byte MoveKind = 10;

    // This kind requires no feature level, because a recovery sends it only when all surviving members support it.
    private const byte ReinstateKind = 16;

    // This kind requires FeatureLevel.ObjectKeyspaces.
    private const byte AddVolumeKind = 17;

    // This kind requires FeatureLevel.AvailableKeyspaces.
    private const byte SiteKind = 18;

    // These kinds require FeatureLevel.StandbyMembers.
    private const byte MakeStandbyKind = 21;
    private const byte SwitchoverKind = 22;

    // This kind requires FeatureLevel.RequiredEncryption.
    private const byte ReportEncryptionKind = 24;

    // These kinds require FeatureLevel.DistributedStandby.
    private const byte DistributeStandbyKind = 50;
    private const byte StandbyMoveKind = 51;

    // This kind requires FeatureLevel.RecreatedMaps.
    private const byte RecreatePlacementsKind = 62;

    /// <summary>See <see cref="PlacementChange.DistributeStandby"/>. No body.</summary>
    public static readonly ReadOnlyMemory<byte> DistributeStandby = NewCommand(DistributeStandbyKind).WrittenMemory;

    /// <summary>Creates the placement map. No body.</summary>
    public static readonly ReadOnlyMemory<byte> BeginPlacements = NewCommand(BeginPlacementsKind).WrittenMemory;

    /// <summary>Creates the placement map after a recovery, which may have lost an earlier map. No body.</summary>
    public static readonly ReadOnlyMemory<byte> RecreatePlacements = NewCommand(RecreatePlacementsKind).WrittenMemory;

    /// <summary>Sets a node's desired role in a shard. Body: shard varuint | node u64 | role u8.</summary>
    public static ReadOnlyMemory<byte> Place(PlacementChange.Place change)
    {
        ByteWriter command = NewCommand(PlaceKind);
        command.VarUInt(change.Shard.Value);
        command.U64(change.Node.Value);
        command.U8((byte)change.Role);
        return command.WrittenMemory;
    }

    /// <summary>
    /// True for a command that must not be in flight at the same time as a membership change, because membership
    /// changes are validated against the placement map.
    /// </summary>
    public static bool IsPlacementCommand(ReadOnlySpan<byte> command) =>
        command is [0, PlaceKind or MoveKind or AddVolumeKind or SiteKind or BeginSplitKind or MakeStandbyKind
            or SwitchoverKind or GrowthKind or StandbyMoveKind, ..];

    /// <summary>
    /// Reports a shard's actual members. Body: shard varuint | expected version varuint | applied index varuint |
    /// members, encoded by <see cref="Placement.WriteAll"/>.
    /// </summary>
    public static ReadOnlyMemory<byte> ReportMembers(PlacementChange.Report report)
    {
        ByteWriter command = NewCommand(ReportMembersKind);
        command.VarUInt(report.Shard.Value);
        command.VarUInt(report.DesiredAt.Value);
        command.VarUInt(report.At.Value);
        Placement.WriteAll(command, report.Members);
        return command.WrittenMemory;
    }

    /// <summary>
    /// Describes a member. Body: node u64 | zone text | weight varuint. Since <see cref="FeatureLevel.Labels"/>, the
    /// member's labels may follow as one comma-separated text.
    /// </summary>
    public static ReadOnlyMemory<byte> DescribeMember(PlacementChange.Describe change)
    {
        ByteWriter command = NewCommand(DescribeKind);
        command.U64(change.Node.Value);
        command.Text(change.Zone);
        command.VarUInt((ulong)change.Weight);
        if (!change.Labels.IsEmpty) { command.Text(change.Labels.ToString()); }
        return command.WrittenMemory;
    }

    /// <summary>
    /// Moves a replica to another node. Body: shard varuint | expected version varuint | target node u64 | source node
    /// u64.
    /// </summary>
    public static ReadOnlyMemory<byte> Move(PlacementChange.Move change, bool isStandby = false)
    {
        ByteWriter command = NewCommand(isStandby ? StandbyMoveKind : MoveKind);
        command.VarUInt(change.Shard.Value);
        command.VarUInt(change.DesiredAt.Value);
        command.U64(change.To.Value);
        command.U64(change.From.Value);
        return command.WrittenMemory;
    }

    /// <summary>
    /// See <see cref="PlacementChange.Reinstate"/>. Body: shard varuint | expected version varuint | replicas, encoded
    /// as a list of <see cref="Placement"/>.
    /// </summary>
    public static ReadOnlyMemory<byte> Reinstate(PlacementChange.Reinstate change)
    {
        ByteWriter command = NewCommand(ReinstateKind);
        RecoveryCodec.Write(command, change);
        return command.WrittenMemory;
    }

    /// <summary>
    /// Adds a volume to a keyspace. Body: the keyspace's first shard varuint | expected volume count varuint | is
    /// erasure-coded u8 | n varuint, n x node u64.
    /// </summary>
    public static ReadOnlyMemory<byte> AddVolume(PlacementChange.AddVolume change)
    {
        ByteWriter command = NewCommand(AddVolumeKind);
        command.VarUInt(change.Keyspace.Value);
        command.VarUInt((ulong)change.ExpectedCount);
        command.Bool(change.IsCoded);
        command.VarUInt((ulong)change.Nodes.Length);
        foreach (NodeId node in change.Nodes) { command.U64(node.Value); }
        return command.WrittenMemory;
    }

    /// <summary>
    /// Updates a site (an independent full copy of a keyspace). Body: shard varuint | is caught up u8. Since
    /// <see cref="FeatureLevel.SiteQuorums"/>, the members of a replacement site may follow, each as u64.
    /// </summary>
    public static ReadOnlyMemory<byte> UpdateSite(PlacementChange.Site change)
    {
        ByteWriter command = NewCommand(SiteKind);
        command.VarUInt(change.Shard.Value);
        command.Bool(change.IsCaughtUp);
        foreach (NodeId member in change.Members) { command.U64(member.Value); }
        return command.WrittenMemory;
    }

    /// <summary>See <see cref="PlacementChange.StandBy"/>. Body: node u64.</summary>
    public static ReadOnlyMemory<byte> MakeStandby(NodeId learner) => WithNode(MakeStandbyKind, learner);

    /// <summary>See <see cref="PlacementChange.Switch"/>. Body: node u64.</summary>
    public static ReadOnlyMemory<byte> Switchover(NodeId to) => WithNode(SwitchoverKind, to);

    /// <summary>See <see cref="PlacementChange.Encrypts"/>. Body: node u64.</summary>
    public static ReadOnlyMemory<byte> ReportEncryption(NodeId member) => WithNode(ReportEncryptionKind, member);

    /// <summary>
    /// Decodes a change of the placement map. Returns null for any other command. Commands from peers are untrusted, so
    /// a malformed command also returns null.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="cluster">The members of the cluster group as of the command's entry.</param>
    /// <param name="level">The entry's feature level. The result is null if the command needs a higher level.</param>
    public static PlacementChange? ReadPlacementChange(ReadOnlySpan<byte> command, ImmutableArray<Placement> cluster, int level)
    {
        if (command is [0, BeginPlacementsKind]) { return new PlacementChange.Cluster(cluster, ActivatesMap: true); }
        if (command is [0, RecreatePlacementsKind] && level >= FeatureLevel.RecreatedMaps)
        {
            return new PlacementChange.Cluster(cluster, ActivatesMap: true) { SkipsIds = true };
        }

        if (command is [0, DescribeKind or MoveKind, ..] && level >= FeatureLevel.Copies)
        {
            PlacementChange? read = ReadMoveOrDescribe(command, level);
            return read is PlacementChange.Move move && level >= FeatureLevel.SiteQuorums
                ? move with { MayLeaveRegion = true }
                : read;
        }

        if (command is [0, DistributeStandbyKind] or [0, StandbyMoveKind, ..]
            && level >= FeatureLevel.DistributedStandby)
        {
            return command[1] == DistributeStandbyKind ? new PlacementChange.DistributeStandby()
                : ReadMoveOrDescribe(command, level) is PlacementChange.Move step
                    ? new PlacementChange.StandbyMove(step)
                : null;
        }

        if (command is [0, ReportEncryptionKind, .. { Length: sizeof(ulong) } id]
            && level >= FeatureLevel.RequiredEncryption)
        {
            return new PlacementChange.Encrypts(new(new ByteReader(id).U64()));
        }

        if (command is [0, ReportSplitKind, ..] && level >= FeatureLevel.Splits) { return ReadSplitReport(command); }
        if (command is [0, AddVolumeKind, ..] && level >= FeatureLevel.ObjectKeyspaces) { return ReadVolume(command); }
        if (command is [0, BeginSplitKind, ..]) { return ReadBeginSplit(command, level); }
        if (command is [0, GrowthKind, ..]) { return ReadGrowth(command, level); }
        if (command is [0, SiteKind, ..]) { return ReadSite(command, level); }
        if (command is [0, MakeStandbyKind or SwitchoverKind, ..]) { return ReadStandby(command, level); }
        if (command is [0, ReinstateKind, ..]) { return ReadReinstate(command, level); }
        if (command is not [0, PlaceKind or ReportMembersKind, ..]) { return null; }
        var reader = new ByteReader(command[2..]);
        var shard = new ShardId(reader.VarUInt());
        PlacementChange change = command[1] == PlaceKind
            ? new PlacementChange.Place(shard, new(reader.U64()), (ReplicaRole)reader.U8())
            : new PlacementChange.Report(shard, DesiredAt: new(reader.VarUInt()), At: new(reader.VarUInt()), Members: Placement.ReadAll(ref reader));
        bool hasValidRoles = change is PlacementChange.Place { Role: <= ReplicaRole.Voter } || (change is PlacementChange.Report report && report.Members.All(static member => member.Role <= ReplicaRole.Voter));
        return reader.AtEnd && hasValidRoles ? change : null;
    }

    private static ReadOnlyMemory<byte> WithNode(byte kind, NodeId node)
    {
        ByteWriter command = NewCommand(kind);
        command.U64(node.Value);
        return command.WrittenMemory;
    }

    private static PlacementChange? ReadStandby(ReadOnlySpan<byte> command, int level)
    {
        var reader = new ByteReader(command[2..]);
        var node = new NodeId(reader.U64());
        return !reader.AtEnd || level < FeatureLevel.StandbyMembers ? null
            : command[1] == MakeStandbyKind ? new PlacementChange.StandBy(node)
            : new PlacementChange.Switch(node);
    }

    private static PlacementChange.Site? ReadSite(ReadOnlySpan<byte> command, int level)
    {
        if (level < FeatureLevel.AvailableKeyspaces) { return null; }
        var reader = new ByteReader(command[2..]);
        var change = new PlacementChange.Site(new(reader.VarUInt()), reader.Bool());
        var members = new NodeId[level >= FeatureLevel.SiteQuorums ? reader.Remaining / sizeof(ulong) : 0];
        for (int i = 0; i < members.Length; i++) { members[i] = new(reader.U64()); }
        return reader.AtEnd ? change with { Members = [.. members] } : null;
    }

    private static PlacementChange.AddVolume? ReadVolume(ReadOnlySpan<byte> command)
    {
        var reader = new ByteReader(command[2..]);
        var keyspace = new ShardId(reader.VarUInt());
        (int expected, bool isCoded) = (reader.ReadCount(int.MaxValue), reader.Bool());
        var nodes = new NodeId[reader.ReadCount(ErasureScheme.MaxFragments)];
        for (int i = 0; i < nodes.Length; i++) { nodes[i] = new(reader.U64()); }
        return reader.AtEnd ? new(keyspace, expected, isCoded, [.. nodes]) : null;
    }

    private static PlacementChange.Reinstate? ReadReinstate(ReadOnlySpan<byte> command, int level)
    {
        var reader = new ByteReader(command[2..]);
        PlacementChange.Reinstate change = RecoveryCodec.ReadReinstate(ref reader);
        return reader.AtEnd && change.Replicas.All(static replica => replica.Role <= ReplicaRole.Voter)
            ? change with { DropsLeaving = level >= FeatureLevel.DroppedRemovals }
            : null;
    }

    private static PlacementChange? ReadMoveOrDescribe(ReadOnlySpan<byte> command, int level)
    {
        var reader = new ByteReader(command[2..]);
        if (command[1] is MoveKind or StandbyMoveKind)
        {
            var move = new PlacementChange.Move(new(reader.VarUInt()), new(reader.VarUInt()), To: new(reader.U64()), From: new(reader.U64()));
            return reader.AtEnd && move.To != move.From ? move : null;
        }

        var description = new PlacementChange.Describe(new(reader.U64()), reader.Text(), (long)reader.VarUInt());
        if (level >= FeatureLevel.Labels && reader.Remaining > 0)
        {
            description = description with { Labels = MemberLabels.Parse(reader.Text()) };
            if (description.Labels is { IsEmpty: true } or { IsValid: false }) { return null; }
        }

        return reader.AtEnd && description.Weight > 0 && System.Text.Encoding.UTF8.GetByteCount(description.Zone) <= MemberTraits.MaxZoneBytes ? description : null;
    }
}
