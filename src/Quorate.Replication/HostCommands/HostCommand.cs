using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Commands that the replication layer applies itself. They are forwarded, deduplicated and answered like all commands,
/// but never reach the state machine. They begin with the byte 0. No command or key of a state machine begins with that
/// byte. Layout: 0 | kind u8 | body.
/// </summary>
/// <remarks>
/// In entries below <see cref="FeatureLevel.HostChecks"/>, host commands have no effect, because an older release
/// passes such a command to its state machine, which refuses the command.
/// </remarks>
internal static partial class HostCommand
{
    private const byte BeginCheckKind = 1;
    private const byte ReportKind = 2;
    private const byte FreezeKind = 3;
    private const byte AdoptKind = 4;
    private const byte CompleteMoveKind = 5;
    private const byte EpochKind = 31;
    private const byte CleanUpKind = 40;

    /// <summary>
    /// Makes the first shard's member and keyspace records read-only. This begins their move to the cluster group, the
    /// Raft group for the cluster's metadata. No body.
    /// </summary>
    public static readonly ReadOnlyMemory<byte> Freeze = NewCommand(FreezeKind).WrittenMemory;

    /// <summary>
    /// Tells the first shard that the cluster group now stores the member and keyspace records. No body.
    /// </summary>
    public static readonly ReadOnlyMemory<byte> CompleteMove = NewCommand(CompleteMoveKind).WrittenMemory;

    /// <summary>True for a host command.</summary>
    public static bool IsHostCommand(ReadOnlySpan<byte> command) => command is [0, ..];

    /// <summary>Begins a consistency check, which replaces the previous check. Body: hash format varuint.</summary>
    public static ReadOnlyMemory<byte> BeginCheck(int hashFormat)
    {
        ByteWriter command = NewCommand(BeginCheckKind);
        command.VarUInt((ulong)hashFormat);
        return command.WrittenMemory;
    }

    /// <summary>Reports a replica's hash. Body: the check's index varuint | report.</summary>
    public static ReadOnlyMemory<byte> Report(LogIndex at, StateReport report)
    {
        ByteWriter command = NewCommand(ReportKind);
        command.VarUInt(at.Value);
        report.Write(command);
        return command.WrittenMemory;
    }

    /// <summary>
    /// Makes the cluster group take over the member and keyspace records. Body: n varuint, n x (key bytes | value
    /// bytes).
    /// </summary>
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

        ByteWriter command = NewCommand(AdoptKind);
        command.VarUInt(count);
        command.Raw(records.Written);
        return command.WrittenMemory;
    }

    /// <summary>
    /// Begins a <see cref="HistoryEpoch"/>, as part of a forced membership change. Body: Unix milliseconds varuint.
    /// </summary>
    public static ReadOnlyMemory<byte> BeginEpoch(long now)
    {
        ByteWriter command = NewCommand(EpochKind);
        command.VarUInt((ulong)Math.Max(0, now));
        return command.WrittenMemory;
    }

    /// <summary>
    /// Returns the time from a command that <see cref="BeginEpoch"/> has encoded; null for any other command.
    /// </summary>
    public static long? ReadEpoch(ReadOnlySpan<byte> command) =>
        command is [0, EpochKind, .. var body] ? (long)new ByteReader(body).VarUInt() : null;

    /// <summary>
    /// Encodes one step of a <see cref="Cleanup"/>. Body: the cleanup's number u8 | the position at which to continue.
    /// </summary>
    public static ReadOnlyMemory<byte> CleanUp(int number, ReadOnlySpan<byte> position) =>
        (byte[])[0, CleanUpKind, (byte)number, .. position];

    /// <summary>
    /// Returns the body of a command that <see cref="CleanUp"/> has encoded; empty for any other command.
    /// </summary>
    public static ReadOnlySpan<byte> ReadCleanUp(ReadOnlySpan<byte> command) =>
        command is [0, CleanUpKind, .. var body] ? body : default;

    /// <summary>
    /// True for <see cref="Freeze"/>, which must not be in flight at the same time as a membership change.
    /// </summary>
    public static bool IsFreeze(ReadOnlySpan<byte> command) => command is [0, FreezeKind];

    /// <summary>
    /// Applies a step of moving the member and keyspace records to the cluster group, and returns the new location of
    /// the records. Returns <paramref name="before"/> if nothing changes.
    /// </summary>
    /// <param name="command">The command. An unknown command changes nothing.</param>
    /// <param name="voters">The voters as of the command's entry.</param>
    /// <param name="before">The location before the command.</param>
    /// <param name="store">Receives the adopted records.</param>
    public static ClusterRecordsLocation Apply(ReadOnlySpan<byte> command, ImmutableArray<ReplicaLocation> voters, ClusterRecordsLocation before, IStoreWriter store)
    {
        if (command is [0, FreezeKind]
            && before is { State: ClusterRecordsState.Kept, ClusterGroupVoters.IsEmpty: true })
        {
            return new(ClusterRecordsState.Frozen, voters);
        }
        if (command is [0, CompleteMoveKind] && before.State == ClusterRecordsState.Frozen) { return before with { State = ClusterRecordsState.Given }; }
        if (command is not [0, AdoptKind, ..] || before.State != ClusterRecordsState.Awaited) { return before; }
        var reader = new ByteReader(command[2..]);
        for (int remaining = reader.ReadCount(reader.Remaining / 2); remaining > 0; remaining--) { store.Put(reader.Bytes(), reader.Bytes()); }
        Invariant.Holds(reader.AtEnd, $"{command.Length} bytes with the cluster's records");
        return new(ClusterRecordsState.Kept, voters);
    }

    /// <summary>Applies a command of a consistency check, and returns the check's new state.</summary>
    /// <param name="command">
    /// The command. Commands from peers are untrusted, so a malformed command changes nothing.
    /// </param>
    /// <param name="index">The index of the command's entry.</param>
    /// <param name="voters">The voters as of that entry.</param>
    /// <param name="last">The check's state before the command.</param>
    public static StateCheck? Apply(ReadOnlySpan<byte> command, LogIndex index, IEnumerable<ReplicaLocation> voters, StateCheck? last)
    {
        var reader = new ByteReader(command[1..]);
        switch (reader.U8())
        {
            case BeginCheckKind:
                int hashFormat = reader.ReadCount(int.MaxValue);
                return reader.AtEnd ? new(index, hashFormat, [.. voters.Select(static voter => voter.Replica)], []) : last;
            case ReportKind:
                var at = new LogIndex(reader.VarUInt());
                var report = StateReport.Read(ref reader);
                return reader.AtEnd && last?.With(at, report) is { } updated ? updated : last;
            default:
                return last;
        }
    }

    private static ByteWriter NewCommand(byte kind)
    {
        var command = new ByteWriter(32);
        command.U8(0);
        command.U8(kind);
        return command;
    }
}
