using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>A command waiting to become part of an entry.</summary>
/// <param name="Session">Identifies the incarnation of the node that admitted the command.</param>
/// <param name="Sequence">The command's number within the session.</param>
/// <param name="FirstIndex">
/// That node's commit index when it admitted the command. Only a later entry can hold the command.
/// </param>
/// <param name="Command">The bytes for the state machine.</param>
internal readonly record struct QueuedCommand(ulong Session, ulong Sequence, LogIndex FirstIndex, ReadOnlyMemory<byte> Command)
{
    /// <summary>
    /// The sequence number of the command that must precede this command in the log. It is 0 for an ordered command
    /// without a predecessor, and null for an unordered command. The entry does not store this value.
    /// </summary>
    public ulong? Predecessor { get; init; }
}

/// <summary>
/// Encodes the payload of an <see cref="EntryKind.Command"/> entry, in little-endian order.
/// Layout: version u8 (3) | stamp u64 | elapsed varint | timer time varint | level varint | count varint | commands.
/// A command: session u64 | sequence varint | first index varint | length varint | bytes.
/// Version 2 has no level. It is written at <see cref="FeatureLevel.First"/>, because the first release reads no other
/// version. Version 4 has an outage varint after the level, and needs <see cref="FeatureLevel.CountedOutages"/>.
/// </summary>
/// <remarks>
/// Level is the <see cref="FeatureLevel"/> that all members support. A build that does not support that level stops,
/// instead of applying the entry by other rules. Elapsed is the time in milliseconds since the leader's previous entry
/// or its election. The shard's clock is the sum of these times. If the timer time is not 0, the state machine applies
/// the commands, and then expires everything that was due by that time on the shard's clock. Outage is the real time
/// that the clock may have missed.
/// </remarks>
internal static class EntryPayload
{
    private const byte Version = 3;
    private const byte VersionWithoutLevel = 2;
    private const byte VersionWithOutage = 4;

    /// <summary>The maximum size of a command's header.</summary>
    public const int CommandOverhead = 8 + 10 + 10 + 5;

    public static void WriteHeader(
        ByteWriter writer, HybridTime stamp, long elapsed, long timerTime, int level, int count, long outage = 0)
    {
        byte version = outage > 0 ? VersionWithOutage : level == FeatureLevel.First ? VersionWithoutLevel : Version;
        writer.U8(version);
        writer.U64(stamp.Value);
        writer.VarUInt((ulong)elapsed);
        writer.VarUInt((ulong)timerTime);
        if (version >= Version) { writer.VarUInt((ulong)level); }
        if (outage > 0) { writer.VarUInt((ulong)outage); }
        writer.VarUInt((ulong)count);
    }

    public static void WriteCommand(ByteWriter writer, in QueuedCommand command)
    {
        WriteCommandHeader(writer, command);
        writer.Raw(command.Command.Span);
    }

    /// <summary>Writes the header that precedes the command's bytes.</summary>
    public static void WriteCommandHeader(ByteWriter writer, in QueuedCommand command)
    {
        writer.U64(command.Session);
        writer.VarUInt(command.Sequence);
        writer.VarUInt(command.FirstIndex.Value);
        writer.VarUInt((ulong)command.Command.Length);
    }

    /// <summary>The number of bytes that <see cref="WriteCommand"/> writes.</summary>
    public static int SizeOf(in QueuedCommand command) =>
        sizeof(ulong) + VarIntBytes(command.Sequence) + VarIntBytes(command.FirstIndex.Value)
        + VarIntBytes((ulong)command.Command.Length) + command.Command.Length;

    private static int VarIntBytes(ulong value) => (BitOperations.Log2(value) / 7) + 1;

    private static bool IsKnownVersion(byte version) => version is VersionWithoutLevel or Version or VersionWithOutage;

    /// <summary>Reads a payload that a leader has built. An unreadable payload means a bug or a newer format.</summary>
    public ref struct Reader
    {
        private ByteReader _reader;

        public Reader(ReadOnlySpan<byte> payload)
        {
            _reader = new ByteReader(payload);
            byte version = _reader.U8();
            Stamp = new(_reader.U64());
            Elapsed = (long)_reader.VarUInt();
            TimerTime = (long)_reader.VarUInt();
            Level = version >= Version ? _reader.ReadCount(int.MaxValue) : FeatureLevel.First;
            Outage = version == VersionWithOutage ? (long)_reader.VarUInt() : 0;
            Remaining = _reader.ReadCount(payload.Length);
            Invariant.Holds(
                !_reader.Failed && IsKnownVersion(version) && Level <= FeatureLevel.Newest,
                $"entry of {payload.Length} bytes, version {version}, level {Level}; this build knows levels up to {FeatureLevel.Newest}: use the newer one");
        }

        public HybridTime Stamp { get; }

        public long Elapsed { get; }

        public long TimerTime { get; }

        public int Level { get; }

        /// <summary>The <see cref="ReplicaClock.Outage"/> before the entry.</summary>
        public long Outage { get; }

        public int Remaining { get; private set; }

        public bool TryNext(out ulong session, out ulong sequence, out LogIndex firstIndex, out ReadOnlySpan<byte> command)
        {
            session = 0;
            sequence = 0;
            firstIndex = default;
            command = default;
            if (Remaining == 0) { return false; }
            session = _reader.U64();
            sequence = _reader.VarUInt();
            firstIndex = new(_reader.VarUInt());
            command = _reader.Bytes();
            Invariant.Holds(!_reader.Failed, $"command {Remaining} from the end is cut short");
            Remaining--;
            return true;
        }
    }
}
