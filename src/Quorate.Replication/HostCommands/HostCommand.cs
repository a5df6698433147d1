using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Commands of the replicas themselves. They travel, are answered and take effect once as all commands do, but never reach the machine. Their first byte says so: it is 0,
/// which no command of a machine begins with, as none of its keys does. Layout: 0 | kind u8 | body.
/// </summary>
/// <remarks>
/// In entries below <see cref="FeatureLevel.HostChecks"/> they do nothing: members of an older build give them to their machine there, which refuses them.
/// </remarks>
internal static partial class HostCommand
{
    private const byte BeginCheckKind = 1;
    private const byte ReportKind = 2;
    private const byte FreezeKind = 3;
    private const byte AdoptKind = 4;
    private const byte GiveKind = 5;
    private const byte EpochKind = 31;
    private const byte CleanUpKind = 40;

    /// <summary>The first shard's records of members and keyspaces do not change any more. No body.</summary>
    public static readonly ReadOnlyMemory<byte> Freeze = Begin(FreezeKind).WrittenMemory;

    /// <summary>The first shard's records of members and keyspaces are kept elsewhere. No body.</summary>
    public static readonly ReadOnlyMemory<byte> Give = Begin(GiveKind).WrittenMemory;

    /// <summary>True if the command is none of the machine's.</summary>
    public static bool Is(ReadOnlySpan<byte> command) => command is [0, ..];

    /// <summary>Begins a comparison of the replicas, in place of the last one. Body: way to hash varuint.</summary>
    public static ReadOnlyMemory<byte> BeginCheck(int hashFormat)
    {
        ByteWriter command = Begin(BeginCheckKind);
        command.VarUInt((ulong)hashFormat);
        return command.WrittenMemory;
    }

    /// <summary>Adds what a replica has found. Body: entry varuint | report.</summary>
    public static ReadOnlyMemory<byte> Report(LogIndex at, StateReport report)
    {
        ByteWriter command = Begin(ReportKind);
        command.VarUInt(at.Value);
        report.Write(command);
        return command.WrittenMemory;
    }

    /// <summary>The cluster's own group takes over the records of members and keyspaces. Body: n varuint, n x (key bytes | value bytes).</summary>
    public static ReadOnlyMemory<byte> Adopt(IStoreReader frozen, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        var records = new ByteWriter();
        ulong count = 0;
        using ICursor cursor = frozen.OpenCursor(lower, upper);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next(), count++)
        {
            records.Bytes(cursor.Key);
            records.Bytes(cursor.Value);
        }

        ByteWriter command = Begin(AdoptKind);
        command.VarUInt(count);
        command.Raw(records.Written);
        return command.WrittenMemory;
    }

    /// <summary>Begins a <see cref="HistoryEpoch"/>, within a forced change. Body: Unix milliseconds varuint.</summary>
    public static ReadOnlyMemory<byte> BeginEpoch(long now)
    {
        ByteWriter command = Begin(EpochKind);
        command.VarUInt((ulong)Math.Max(0, now));
        return command.WrittenMemory;
    }

    /// <summary>Returns the time in a command of <see cref="BeginEpoch"/>; null for any other command.</summary>
    public static long? ReadEpoch(ReadOnlySpan<byte> command) =>
        command is [0, EpochKind, .. var body] ? (long)new ByteReader(body).VarUInt() : null;

    /// <summary>Takes a step of a <see cref="Cleanup"/>. Body: its number u8 | position.</summary>
    public static ReadOnlyMemory<byte> CleanUp(int number, ReadOnlySpan<byte> position) =>
        (byte[])[0, CleanUpKind, (byte)number, .. position];

    /// <summary>Returns the body of a command of <see cref="CleanUp"/>; empty for any other command.</summary>
    public static ReadOnlySpan<byte> ReadCleanUp(ReadOnlySpan<byte> command) =>
        command is [0, CleanUpKind, .. var body] ? body : default;

    /// <summary>True if nothing may change the members of the group between this command and its entry.</summary>
    public static bool IsFreeze(ReadOnlySpan<byte> command) => command is [0, FreezeKind];

    /// <summary>Where the records of members and keyspaces are once the command is applied; the same object if it changes nothing.</summary>
    /// <param name="command">What cannot be read changes nothing.</param>
    /// <param name="voters">As of its entry.</param>
    /// <param name="before">Where they were.</param>
    /// <param name="store">Gets those that are taken over.</param>
    public static ClusterRecordsPlace Apply(ReadOnlySpan<byte> command, ImmutableArray<ReplicaPlace> voters, ClusterRecordsPlace before, IStoreWriter store)
    {
        if (command is [0, FreezeKind] && before is { State: ClusterRecordsState.Kept, Heirs.IsEmpty: true }) { return new(ClusterRecordsState.Frozen, voters); }
        if (command is [0, GiveKind] && before.State == ClusterRecordsState.Frozen) { return before with { State = ClusterRecordsState.Given }; }
        if (command is not [0, AdoptKind, ..] || before.State != ClusterRecordsState.Awaited) { return before; }
        var reader = new ByteReader(command[2..]);
        for (int left = reader.Count(reader.Remaining / 2); left > 0; left--) { store.Put(reader.Bytes(), reader.Bytes()); }
        Invariant.Holds(reader.AtEnd, $"{command.Length} bytes with the cluster's records");
        return new(ClusterRecordsState.Kept, voters);
    }

    /// <summary>The comparison as the command leaves it.</summary>
    /// <param name="command">What cannot be read changes nothing: a peer may send anything.</param>
    /// <param name="index">The entry that it came in.</param>
    /// <param name="voters">As of that entry.</param>
    /// <param name="last">The comparison as it was.</param>
    public static StateCheck? Apply(ReadOnlySpan<byte> command, LogIndex index, IEnumerable<ReplicaPlace> voters, StateCheck? last)
    {
        var reader = new ByteReader(command[1..]);
        switch (reader.U8())
        {
            case BeginCheckKind:
                int hashFormat = reader.Count(int.MaxValue);
                return reader.AtEnd ? new(index, hashFormat, [.. voters.Select(static voter => voter.Replica)], []) : last;
            case ReportKind:
                var at = new LogIndex(reader.VarUInt());
                var report = StateReport.Read(ref reader);
                return reader.AtEnd && last?.With(at, report) is { } more ? more : last;
            default:
                return last;
        }
    }

    private static ByteWriter Begin(byte kind)
    {
        var command = new ByteWriter(32);
        command.U8(0);
        command.U8(kind);
        return command;
    }
}
