using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>Encodes and decodes <see cref="RaftMessage"/> for the network. DESIGN.md describes the format.</summary>
public static class RaftMessageCodec
{
    /// <summary>
    /// The exclusive upper bound of terms and indexes in a message. No real group reaches this bound, and sums of
    /// smaller numbers cannot overflow.
    /// </summary>
    public const ulong MaxNumber = 1UL << 62;

    private const int MinEntryBytes = 3; // One byte each for the term, the kind and the payload length.

    /// <summary>
    /// The first byte of a message. These values are part of the wire format: never change a value, only add new
    /// values.
    /// </summary>
    private enum Kind : byte
    {
        AppendEntries = 1,
        AppendEntriesReply = 2,
        Heartbeat = 3,
        HeartbeatReply = 4,
        RequestVote = 5,
        RequestVoteReply = 6,
        InstallSnapshot = 7,
        TimeoutNow = 8,
        TransferRequest = 9,
        ReadIndexRequest = 10,
        ReadIndexReply = 11,
        Recall = 12,
        RecallReply = 13,
        NonQuorumAck = 14,
        PinningTimeoutNow = 15,
    }

    /// <summary>Encodes a message. The encoding is self-delimiting, so messages can be concatenated.</summary>
    public static void Encode(RaftMessage message, ByteWriter writer)
    {
        switch (message)
        {
            case AppendEntries append:
                EncodeHeader(Kind.AppendEntries, append, writer);
                EncodePosition(append.Previous, writer);
                writer.VarUInt(append.Commit.Value);
                EncodeEntries(append.Entries, writer);
                break;
            case AppendEntriesReply reply:
                EncodeHeader(Kind.AppendEntriesReply, reply, writer);
                writer.Bool(reply.Accepted);
                writer.VarUInt(reply.Index.Value);
                EncodePosition(reply.Hint, writer);
                break;
            case Heartbeat heartbeat:
                EncodeHeader(Kind.Heartbeat, heartbeat, writer);
                writer.VarUInt(heartbeat.Commit.Value);
                writer.VarUInt(heartbeat.ReadRound);
                break;
            case HeartbeatReply reply:
                EncodeHeader(Kind.HeartbeatReply, reply, writer);
                writer.VarUInt(reply.ReadRound);
                break;
            case RequestVote request:
                EncodeHeader(Kind.RequestVote, request, writer);
                EncodePosition(request.Last, writer);
                writer.Bool(request.IsPreVote);
                writer.Bool(request.IsTransfer);
                break;
            case RequestVoteReply reply:
                EncodeHeader(Kind.RequestVoteReply, reply, writer);
                writer.Bool(reply.IsPreVote);
                writer.Bool(reply.Granted);
                EncodePosition(reply.Committed, writer);
                break;
            case InstallSnapshot install:
                EncodeHeader(Kind.InstallSnapshot, install, writer);
                EncodePosition(install.Snapshot.Position, writer);
                MembershipCodec.Encode(install.Snapshot.Membership, writer);
                break;
            case TimeoutNow timeoutNow:
                EncodeHeader(timeoutNow.PinsLeader ? Kind.PinningTimeoutNow : Kind.TimeoutNow, timeoutNow, writer);
                break;
            case TransferRequest request:
                EncodeHeader(Kind.TransferRequest, request, writer);
                writer.VarUInt(request.Transferee.Value);
                break;
            case ReadIndexRequest request:
                EncodeHeader(Kind.ReadIndexRequest, request, writer);
                writer.VarUInt(request.Context);
                break;
            case ReadIndexReply reply:
                EncodeHeader(Kind.ReadIndexReply, reply, writer);
                writer.VarUInt(reply.Context);
                writer.VarUInt(reply.Index.Value);
                break;
            case Recall recall:
                EncodeHeader(Kind.Recall, recall, writer);
                writer.VarUInt(recall.RequestId);
                break;
            case NonQuorumAck ack:
                EncodeHeader(Kind.NonQuorumAck, ack, writer);
                writer.VarUInt(ack.Index.Value);
                break;
            case RecallReply reply:
                EncodeHeader(Kind.RecallReply, reply, writer);
                writer.VarUInt(reply.RequestId);
                EncodePosition(reply.Last, writer);
                writer.VarUInt(reply.Applied.Value);
                MembershipCodec.Encode(reply.Membership, writer);
                break;
            default: throw Invariant.Unreachable(message);
        }
    }

    /// <summary>
    /// Decodes one message and copies its payloads. Never throws: it returns false for an unknown kind, truncated
    /// input, numbers out of range, and entries whose terms decrease or exceed the sender's term.
    /// </summary>
    public static bool TryDecode(ref ByteReader reader, [NotNullWhen(true)] out RaftMessage? message)
    {
        message = null;
        var kind = (Kind)reader.U8();
        var header = new MessageHeader(
            new ShardId(reader.VarUInt()), new ReplicaId(reader.VarUInt()), new ReplicaId(reader.VarUInt()), ReadTerm(ref reader));
        if (header.Shard.Value == 0 || header.From.IsNone || header.To.IsNone) { return false; }
        RaftMessage? decoded = kind switch
        {
            Kind.AppendEntries => DecodeAppend(header, ref reader),
            Kind.AppendEntriesReply => new AppendEntriesReply(header, reader.Bool(), ReadIndex(ref reader), ReadPosition(ref reader)),
            Kind.Heartbeat => new Heartbeat(header, ReadIndex(ref reader), reader.VarUInt()),
            Kind.HeartbeatReply => new HeartbeatReply(header, reader.VarUInt()),
            Kind.RequestVote => new RequestVote(header, ReadPosition(ref reader), reader.Bool(), reader.Bool()),
            Kind.RequestVoteReply => new RequestVoteReply(header, reader.Bool(), reader.Bool(), ReadPosition(ref reader)),
            Kind.InstallSnapshot => DecodeSnapshot(header, ref reader),
            Kind.TimeoutNow => new TimeoutNow(header),
            Kind.PinningTimeoutNow => new TimeoutNow(header) { PinsLeader = true },
            Kind.TransferRequest => new TransferRequest(header, new ReplicaId(reader.VarUInt())),
            Kind.ReadIndexRequest => new ReadIndexRequest(header, reader.VarUInt()),
            Kind.ReadIndexReply => new ReadIndexReply(header, reader.VarUInt(), ReadIndex(ref reader)),
            Kind.Recall => new Recall(header, reader.VarUInt()),
            Kind.RecallReply => DecodeRecallReply(header, ref reader),
            Kind.NonQuorumAck => new NonQuorumAck(header, ReadIndex(ref reader)),
            _ => null,
        };
        message = reader.Failed ? null : decoded;
        return message is not null;
    }

    private static void EncodeHeader(Kind kind, RaftMessage message, ByteWriter writer)
    {
        writer.U8((byte)kind);
        writer.VarUInt(message.Shard.Value);
        writer.VarUInt(message.From.Value);
        writer.VarUInt(message.To.Value);
        writer.VarUInt(message.Term.Value);
    }

    private static void EncodePosition(LogPosition position, ByteWriter writer)
    {
        writer.VarUInt(position.Index.Value);
        writer.VarUInt(position.Term.Value);
    }

    // The payloads are contiguous at the end, so that the receiver needs only one copy and one allocation.
    private static void EncodeEntries(ImmutableArray<LogEntry> entries, ByteWriter writer)
    {
        writer.VarUInt((ulong)entries.Length);
        foreach (ref readonly LogEntry entry in entries.AsSpan())
        {
            writer.VarUInt(entry.Term.Value);
            writer.U8((byte)entry.Kind);
            writer.VarUInt((ulong)entry.Payload.Length);
        }

        foreach (ref readonly LogEntry entry in entries.AsSpan()) { writer.Raw(entry.Payload.Span); }
    }

    private static AppendEntries? DecodeAppend(MessageHeader header, ref ByteReader reader)
    {
        LogPosition previous = ReadPosition(ref reader);
        LogIndex commit = ReadIndex(ref reader);
        int count = reader.ReadCount(reader.Remaining / MinEntryBytes);
        var entries = new LogEntry[count];
        Span<int> lengths = count <= 256 ? stackalloc int[count] : new int[count];
        long total = 0;
        LogPosition last = previous;
        for (int i = 0; i < count; i++)
        {
            Term term = ReadTerm(ref reader);
            byte kind = reader.U8();
            lengths[i] = reader.ReadCount(reader.Remaining);
            total += lengths[i];
            if (term < last.Term || term > header.Term || kind > (byte)EntryKind.Membership) { return null; }
            last = new LogPosition(last.Index.Next, term);
            entries[i] = new LogEntry(last.Index, term, (EntryKind)kind, default);
        }

        if (reader.Failed || total > reader.Remaining || previous.Term > header.Term) { return null; }
        ReadOnlyMemory<byte> payloads = ByteArrays.Copy(reader.Raw((int)total));
        for (int i = 0, offset = 0; i < count; offset += lengths[i], i++)
        {
            entries[i] = entries[i] with { Payload = payloads.Slice(offset, lengths[i]) };
        }

        return new AppendEntries(header, previous, ImmutableCollectionsMarshal.AsImmutableArray(entries), commit);
    }

    private static InstallSnapshot? DecodeSnapshot(MessageHeader header, ref ByteReader reader)
    {
        LogPosition position = ReadPosition(ref reader);
        bool valid = MembershipCodec.TryDecode(ref reader, out Membership? membership) && position.Term <= header.Term;
        return valid ? new InstallSnapshot(header, new SnapshotMeta(position, membership!)) : null;
    }

    private static RecallReply? DecodeRecallReply(MessageHeader header, ref ByteReader reader)
    {
        ulong requestId = reader.VarUInt();
        LogPosition last = ReadPosition(ref reader);
        LogIndex applied = ReadIndex(ref reader);
        bool valid = MembershipCodec.TryDecode(ref reader, out Membership? membership) && last.Term <= header.Term;
        return valid ? new RecallReply(header, requestId, last, applied, membership!) : null;
    }

    private static LogPosition ReadPosition(ref ByteReader reader) => new(ReadIndex(ref reader), ReadTerm(ref reader));

    private static LogIndex ReadIndex(ref ByteReader reader) => new(ReadNumber(ref reader));

    private static Term ReadTerm(ref ByteReader reader) => new(ReadNumber(ref reader));

    private static ulong ReadNumber(ref ByteReader reader)
    {
        ulong number = reader.VarUInt();
        if (number < MaxNumber) { return number; }

        // An invalid read is the only way to mark the reader as failed. TryDecode checks that flag at the end.
        _ = reader.Raw(-1);
        return 0;
    }
}
