using Quorate.Core;

namespace Quorate.Replication;

/// <summary>What a <see cref="RestoreStep"/> does. The numeric values are persisted in the log.</summary>
public enum RestoreAction : byte
{
    /// <summary>Asks whether the shard is unused, and changes nothing.</summary>
    Check = 1,

    /// <summary>
    /// Begins to restore an unused shard. It replaces an unfinished restore, if the state machine supports that.
    /// </summary>
    Begin = 2,

    /// <summary>Adds the next batch of records.</summary>
    Write = 3,

    /// <summary>
    /// Marks the end of the records, and rebuilds the data that derives from them. The client repeats this step while
    /// the reply is <see cref="RestoreReply.More"/>.
    /// </summary>
    Seal = 4,

    /// <summary>Completes the restore, and opens the shard to clients.</summary>
    Open = 5,

    /// <summary>Removes what an unfinished restore has written. The id 0 means any restore.</summary>
    Cancel = 6,

    /// <summary>
    /// Makes an unused shard refuse all client commands permanently, so that another keyspace can replace it.
    /// </summary>
    Close = 7,
}

/// <summary>The reply to a <see cref="RestoreStep"/>: one byte.</summary>
public enum RestoreReply : byte
{
    /// <summary>The entry's feature level was too low. Nothing happened.</summary>
    TooEarly = 0,

    /// <summary>The step has completed, now or in an earlier attempt.</summary>
    Done = 1,

    /// <summary>The step is partly complete. The client must send it again.</summary>
    More = 2,

    /// <summary>
    /// The restore is complete, but the shard kept its existing users instead of the dump's users; see
    /// <see cref="IRestoreRules.Complete"/>.
    /// </summary>
    KeptUsers = 3,

    /// <summary>Clients have written to the shard.</summary>
    InUse = 4,

    /// <summary>The shard does not run this restore: it was canceled, or another restore has replaced it.</summary>
    NotRunning = 5,

    /// <summary>An earlier step is missing.</summary>
    OutOfOrder = 6,

    /// <summary>
    /// The step is malformed, or its records are invalid for this kind of keyspace. After invalid records, the restore
    /// can only be canceled.
    /// </summary>
    Invalid = 7,
}

/// <summary>
/// One step of restoring a shard from a backup (a dump). It is a log command that the replication layer applies itself,
/// and is safe to repeat. Layout: 00 | kind u8 (20) | action u8 | id u64 | source u64 | number varuint | partial u8 |
/// revision, compacted, clock varint | records to the end. See Restores.md.
/// </summary>
/// <param name="Action">What the step does.</param>
/// <param name="Id">The id of the restore that the step belongs to.</param>
public readonly record struct RestoreStep(RestoreAction Action, ulong Id)
{
    /// <summary>The size of the largest record: a server's largest request, with room for its key.</summary>
    public const int MaxRecordBytes = 80 * 1024 * 1024;

    private const byte Kind = 20;
    private const long MaxNumber = long.MaxValue / 4; // Leaves room to add revisions and times without overflow.

    /// <summary>
    /// For <see cref="RestoreAction.Begin"/>, see <see cref="KeyspaceRestore.Source"/>. For
    /// <see cref="RestoreAction.Open"/>, the Unix time that the <see cref="HistoryEpoch"/> of the dumped shard had
    /// reached.
    /// </summary>
    public ulong Source { get; init; }

    /// <summary>
    /// For a write, the zero-based number of the batch. For a seal, the number of batches. For
    /// <see cref="RestoreAction.Open"/>, 1 if the shard keeps the dump's <see cref="HistoryEpoch"/>, and 0 if the shard
    /// begins a new epoch.
    /// </summary>
    public ulong Number { get; init; }

    /// <summary>For a write: true if the batch is a piece of a large record, which the next batch continues.</summary>
    public bool IsPartial { get; init; }

    /// <summary>For <see cref="RestoreAction.Seal"/>: the dump's revisions and clock.</summary>
    public RestorePoint Point { get; init; }

    /// <summary>True if this <see cref="RestoreAction.Open"/> begins no <see cref="HistoryEpoch"/>.</summary>
    internal bool ContinuesHistory => Number == 1;

    /// <summary>True if the revisions and the clock in <see cref="Point"/> are in range.</summary>
    internal bool HasValidPoint =>
        Point is { Revision: >= 1 and <= MaxNumber, Compacted: >= -1, Clock: >= 0 and <= MaxNumber }
        && Point.Compacted <= Point.Revision;

    /// <summary>Encodes the step as a log command.</summary>
    /// <param name="records">For a write: n x (key bytes | value bytes).</param>
    public ReadOnlyMemory<byte> Encode(ReadOnlySpan<byte> records = default)
    {
        var command = new ByteWriter(64 + records.Length);
        command.Raw([0, Kind, (byte)Action]);
        command.U64(Id);
        command.U64(Source);
        command.VarUInt(Number);
        command.Bool(IsPartial);
        command.VarInt(Point.Revision);
        command.VarInt(Point.Compacted);
        command.VarInt(Point.Clock);
        command.Raw(records);
        return command.WrittenMemory;
    }

    /// <summary>True if a command is a step of a restore.</summary>
    internal static bool IsRestoreStep(ReadOnlySpan<byte> command) => command is [0, Kind, ..];

    /// <summary>True if a command carries records, and therefore needs disk space like a client's write.</summary>
    internal static bool IsWrite(ReadOnlySpan<byte> command) => command is [0, Kind, (byte)RestoreAction.Write, ..];

    /// <summary>Reads a command for which <see cref="IsRestoreStep"/> holds; null if it is malformed.</summary>
    internal static RestoreStep? Read(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> records)
    {
        var reader = new ByteReader(command[2..]);
        var step = new RestoreStep((RestoreAction)reader.U8(), reader.U64())
        {
            Source = reader.U64(),
            Number = reader.VarUInt(),
            IsPartial = reader.Bool(),
            Point = new(reader.VarInt(), reader.VarInt(), reader.VarInt()),
        };
        records = command[^reader.Remaining..];
        return reader.Failed ? null : step;
    }
}
