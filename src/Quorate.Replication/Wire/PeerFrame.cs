using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The kind of an item in a frame between nodes. The numeric values are sent between members, and must never change.
/// </summary>
internal enum PeerItem : byte
{
    /// <summary>A message of a shard's Raft group.</summary>
    Raft = 1,

    /// <summary>Commands for the leader of a shard, and a <see cref="LevelSuffix"/>.</summary>
    Forward = 2,

    /// <summary>
    /// The receiver of forwarded commands cannot propose them now, so the forwarding member must send them again.
    /// </summary>
    ForwardRefused = 3,

    /// <summary>Offers a snapshot, with its list of files and its manifest.</summary>
    SnapshotOffer = 4,

    /// <summary>A chunk of a snapshot's file.</summary>
    SnapshotChunk = 5,

    /// <summary>The progress of a snapshot's receiver.</summary>
    SnapshotProgress = 6,

    /// <summary>
    /// The sender has a different data directory id on record for the receiver, and therefore ignores the receiver's
    /// frames.
    /// </summary>
    Disowned = 7,

    /// <summary>Introduces two members that exchange no Raft messages. Body: 1 to request a reply, or else 0.</summary>
    Greeting = 8,

    /// <summary>
    /// The sender's <see cref="NodeLoad"/>. It is sent only once all members support it.
    /// </summary>
    Load = 9,

    /// <summary>Asks a shard's leader to transfer leadership. Body: shard varuint | target node u64.</summary>
    LeadElsewhere = 10,

    /// <summary>
    /// Commands for the leader, some of them ordered; from <see cref="FeatureLevel.OrderedForwarding"/> on. Body: the
    /// fields of <see cref="ForwardHeader"/> | count | commands, each followed by its predecessor's sequence number
    /// plus 1, or by 0 if the command is unordered | <see cref="LevelSuffix"/>.
    /// </summary>
    OrderedForward = 11,

    /// <summary>Tells members that a forced recovery has declared them lost. Body: n varuint, n x node u64.</summary>
    GivenUp = 12,

    /// <summary>
    /// Asks for the time, from <see cref="FeatureLevel.AgreedTime"/> on. Body: the sender's monotonic time varint.
    /// </summary>
    ClockQuestion = 13,

    /// <summary>
    /// The answer to a <see cref="ClockQuestion"/>. Body: the question's time varint | wall clock varint | has agreed
    /// u8 | agreed time varint.
    /// </summary>
    ClockAnswer = 14,

    /// <summary>
    /// Only in a cluster with standby members. Body: 1 asks whether a takeover by the standby region can be ruled out,
    /// and 0 replies that a takeover is ruled out.
    /// </summary>
    Clearance = 15,

    /// <summary>
    /// A <see cref="DependencyQuery"/> or its answer. The query asks whether another shard has applied an entry or
    /// transaction step that a local entry depends on. This item is sent between standby members, once
    /// <see cref="PlacementTable.DistributesStandby"/> is set. Body: message type u8 | shard varuint | the fact: entry
    /// u64, transaction step u8, driver u64, sequence u64 | the applied index varuint, which is 0 except in a negative
    /// answer.
    /// </summary>
    Question = 20,

    /// <summary>
    /// A standby member's report of its replicas. Body: n varuint, n x (shard varuint | version varuint | stage u8).
    /// </summary>
    StandbyCopies = 21,
}

/// <summary>What the leader must know about a member that forwards ordered commands.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Term">The member's term. A leader of another term refuses the commands.</param>
/// <param name="Session">The member's session.</param>
/// <param name="GivenUp">See <see cref="PendingRequests.ExpiredThrough"/>.</param>
internal readonly record struct ForwardHeader(ShardId Shard, Term Term, ulong Session, ulong GivenUp);

/// <summary>
/// The files of a snapshot that a leader offers to a follower. <paramref name="Stream"/> identifies the transfer.
/// </summary>
internal sealed record SnapshotOffer(
    ShardId Shard, int Machine, ReplicaId From, ReplicaId To, Term Term, ulong Stream, LogPosition Position,
    ImmutableArray<(string Name, long Length)> Files, ReadOnlyMemory<byte> Manifest);

/// <summary>
/// A chunk of a snapshot. <paramref name="Offset"/> is the chunk's position in the concatenation of all files.
/// </summary>
internal readonly record struct SnapshotChunk(ShardId Shard, ulong Stream, long Offset, ReadOnlyMemory<byte> Bytes);

/// <summary>The state of a snapshot transfer at its receiver.</summary>
internal enum SnapshotState : byte
{
    /// <summary>The receiver expects the next chunk at the offset.</summary>
    Receiving = 1,

    /// <summary>The snapshot is verified and installed, or the replica no longer needs it.</summary>
    Installed = 2,

    /// <summary>The transfer has failed and is over.</summary>
    Failed = 3,
}

/// <summary>The receiver's acknowledgement of a snapshot transfer.</summary>
internal readonly record struct SnapshotProgress(ShardId Shard, ulong Stream, SnapshotState State, long Offset);

/// <summary>
/// Encodes the frames between nodes. A frame is the id of the sender's data directory (u64), followed by items: kind
/// u8 | length u32 | body. The host provides framing, checksums and the authentication of the peer.
/// </summary>
internal static class PeerFrame
{
    /// <summary>Bytes before the first item.</summary>
    public const int HeaderBytes = 8;

    private const int MaxFiles = 1_000_000;

    // The limit for a time from a peer. Such a time fits into a timestamp, and sums of such times cannot overflow.
    private const long MaxTime = 1L << 47;

    /// <summary>Reads the id of the sender's data directory.</summary>
    public static ulong ReadDirectoryId(ReadOnlySpan<byte> frame) => BinaryPrimitives.ReadUInt64LittleEndian(frame);

    /// <summary>The shard whose replica an item is for; null if the item is for the member.</summary>
    public static ShardId? ShardOf(PeerItem item, ReadOnlySpan<byte> body)
    {
        bool isForReplica = item is (>= PeerItem.Raft and <= PeerItem.SnapshotProgress) or PeerItem.OrderedForward;
        if (!isForReplica) { return null; }
        var reader = new ByteReader(body);
        if (item == PeerItem.Raft) { reader.U8(); } // The kind of message comes first.
        return new ShardId(reader.VarUInt());
    }

    public static void AddGreeting(ByteWriter frame, bool wantsAnswer)
    {
        int start = BeginItem(frame, PeerItem.Greeting);
        frame.U8(wantsAnswer ? (byte)1 : (byte)0);
        EndItem(frame, start);
    }

    public static void AddTakeoverCheck(ByteWriter frame, bool isRequest)
    {
        int start = BeginItem(frame, PeerItem.Clearance);
        frame.Bool(isRequest);
        EndItem(frame, start);
    }

    public static void AddDependencyQuery(
        ByteWriter frame, QueryMessageType type, DependencyQuery query, LogIndex applied)
    {
        int start = BeginItem(frame, PeerItem.Question);
        frame.U8((byte)type);
        frame.VarUInt(query.Shard.Value);
        frame.U64(query.Fact.Applied.Value);
        frame.U8(query.Fact.Step);
        frame.U64(query.Fact.Driver);
        frame.U64(query.Fact.Sequence);
        frame.VarUInt(applied.Value);
        EndItem(frame, start);
    }

    public static (QueryMessageType Step, DependencyQuery Question, LogIndex Applied)? ReadDependencyQuery(
        ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        var step = (QueryMessageType)reader.ReadCount((int)QueryMessageType.NotYet);
        var question =
            new DependencyQuery(new(reader.VarUInt()), new(new(reader.U64()), reader.U8(), reader.U64(), reader.U64()));
        var applied = new LogIndex(reader.VarUInt());
        return reader.AtEnd ? (step, question, applied) : null;
    }

    public static void AddStandbyReplicas(ByteWriter frame, IReadOnlyDictionary<ShardId, StandbyReplicaStatus> replicas)
    {
        int start = BeginItem(frame, PeerItem.StandbyCopies);
        frame.VarUInt((ulong)replicas.Count);
        foreach ((ShardId shard, StandbyReplicaStatus replica) in replicas)
        {
            frame.VarUInt(shard.Value);
            frame.VarUInt(replica.DesiredAt.Value);
            frame.U8((byte)replica.Stage);
        }

        EndItem(frame, start);
    }

    public static Dictionary<ShardId, StandbyReplicaStatus>? ReadStandbyReplicas(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        Dictionary<ShardId, StandbyReplicaStatus> replicas = [];
        for (int remaining = reader.ReadCount(reader.Remaining); remaining > 0; remaining--)
        {
            replicas[new(reader.VarUInt())] =
                new(new(reader.VarUInt()), (StandbyReplicaStage)reader.ReadCount((int)StandbyReplicaStage.CaughtUp));
        }

        return reader.AtEnd ? replicas : null;
    }

    public static void AddLoad(ByteWriter frame, NodeLoad load)
    {
        int start = BeginItem(frame, PeerItem.Load);
        load.Write(frame);
        EndItem(frame, start);
    }

    public static void AddTransferRequest(ByteWriter frame, ShardId shard, NodeId to)
    {
        int start = BeginItem(frame, PeerItem.LeadElsewhere);
        frame.VarUInt(shard.Value);
        frame.U64(to.Value);
        EndItem(frame, start);
    }

    public static bool TryReadTransferRequest(ReadOnlySpan<byte> body, out ShardId shard, out NodeId to)
    {
        var reader = new ByteReader(body);
        (shard, to) = (new(reader.VarUInt()), new(reader.U64()));
        return reader.AtEnd;
    }

    public static void AddDirectoryMismatch(ByteWriter frame, ulong directoryId)
    {
        int start = BeginItem(frame, PeerItem.Disowned);
        frame.U64(directoryId);
        EndItem(frame, start);
    }

    public static bool TryReadDirectoryMismatch(ReadOnlySpan<byte> body, out ulong directoryId)
    {
        var reader = new ByteReader(body);
        directoryId = reader.U64();
        return reader.AtEnd;
    }

    public static void AddLostMembers(ByteWriter frame, ImmutableArray<NodeId> members)
    {
        int start = BeginItem(frame, PeerItem.GivenUp);
        RecoveryCodec.Write(frame, members);
        EndItem(frame, start);
    }

    public static bool TryReadLostMembers(ReadOnlySpan<byte> body, out ImmutableArray<NodeId> members)
    {
        var reader = new ByteReader(body);
        members = RecoveryCodec.ReadNodes(ref reader);
        return reader.AtEnd;
    }

    public static void AddClockPoll(ByteWriter frame, long monotonic)
    {
        int start = BeginItem(frame, PeerItem.ClockQuestion);
        frame.VarInt(monotonic);
        EndItem(frame, start);
    }

    public static bool TryReadClockPoll(ReadOnlySpan<byte> body, out long monotonic)
    {
        var reader = new ByteReader(body);
        monotonic = reader.VarInt();
        return reader.AtEnd;
    }

    public static void AddClockAnswer(ByteWriter frame, ClockAnswer answer)
    {
        int start = BeginItem(frame, PeerItem.ClockAnswer);
        frame.VarInt(answer.PolledAt);
        frame.VarInt(answer.Wall);
        frame.Bool(answer.Agreed is not null);
        frame.VarInt(answer.Agreed ?? 0);
        EndItem(frame, start);
    }

    public static bool TryReadClockAnswer(ReadOnlySpan<byte> body, out ClockAnswer answer)
    {
        var reader = new ByteReader(body);
        (long polledAt, long wall, bool hasAgreed) = (ReadTime(ref reader), ReadTime(ref reader), reader.U8() != 0);
        long agreed = ReadTime(ref reader);
        answer = new(polledAt, wall, hasAgreed ? agreed : null);
        return reader.AtEnd;

        static long ReadTime(ref ByteReader from) => Math.Clamp(from.VarInt(), -MaxTime, MaxTime);
    }

    public static void AddRaft(ByteWriter frame, RaftMessage message)
    {
        int start = BeginItem(frame, PeerItem.Raft);
        RaftMessageCodec.Encode(message, frame);
        EndItem(frame, start);
    }

    public static void AddForward(ByteWriter frame, ShardId shard, ReadOnlySpan<QueuedCommand> commands, int level)
    {
        int start = BeginItem(frame, PeerItem.Forward);
        frame.VarUInt(shard.Value);
        frame.VarUInt((ulong)commands.Length);
        foreach (ref readonly QueuedCommand command in commands) { EntryPayload.WriteCommand(frame, command); }
        LevelSuffix.Write(frame, level);
        EndItem(frame, start);
    }

    public static bool TryReadForward(
        ReadOnlyMemory<byte> body, out ShardId shard, List<QueuedCommand> commands, out int level)
    {
        var reader = new ByteReader(body.Span);
        shard = new(reader.VarUInt());
        return TryReadCommands(body, ref reader, withOrder: false, commands, out level);
    }

    public static void AddOrderedForward(
        ByteWriter frame, ForwardHeader header, ReadOnlySpan<QueuedCommand> commands, int level)
    {
        int start = BeginItem(frame, PeerItem.OrderedForward);
        frame.VarUInt(header.Shard.Value);
        frame.VarUInt(header.Term.Value);
        frame.U64(header.Session);
        frame.VarUInt(header.GivenUp);
        frame.VarUInt((ulong)commands.Length);
        foreach (ref readonly QueuedCommand command in commands)
        {
            EntryPayload.WriteCommand(frame, command);
            frame.VarUInt(command.Predecessor + 1 ?? 0);
        }

        LevelSuffix.Write(frame, level);
        EndItem(frame, start);
    }

    public static bool TryReadOrderedForward(
        ReadOnlyMemory<byte> body, out ForwardHeader header, List<QueuedCommand> commands, out int level)
    {
        var reader = new ByteReader(body.Span);
        header = new(new(reader.VarUInt()), new(reader.VarUInt()), reader.U64(), reader.VarUInt());
        return TryReadCommands(body, ref reader, withOrder: true, commands, out level);
    }

    private static bool TryReadCommands(
        ReadOnlyMemory<byte> body, ref ByteReader reader, bool withOrder, List<QueuedCommand> commands, out int level)
    {
        level = FeatureLevel.First;
        int count = reader.ReadCount(reader.Remaining);
        for (int i = 0; i < count && !reader.Failed; i++)
        {
            ulong session = reader.U64();
            ulong sequence = reader.VarUInt();
            var firstIndex = new LogIndex(reader.VarUInt());
            int length = reader.Bytes().Length;
            if (firstIndex.Value >= RaftMessageCodec.MaxNumber) { return false; }
            var command = new QueuedCommand(session, sequence, firstIndex, body.Slice(reader.Offset - length, length));
            ulong after = withOrder ? reader.VarUInt() : 0;
            commands.Add(after == 0 ? command : command with { Predecessor = after - 1 });
        }

        return LevelSuffix.TryRead(ref reader, out level);
    }

    public static void AddForwardRefused(ByteWriter frame, ShardId shard, ReadOnlySpan<ulong> sequences)
    {
        int start = BeginItem(frame, PeerItem.ForwardRefused);
        frame.VarUInt(shard.Value);
        frame.VarUInt((ulong)sequences.Length);
        foreach (ulong sequence in sequences) { frame.VarUInt(sequence); }
        EndItem(frame, start);
    }

    public static bool TryReadForwardRefused(ReadOnlySpan<byte> body, out ShardId shard, List<ulong> sequences)
    {
        var reader = new ByteReader(body);
        shard = new(reader.VarUInt());
        int count = reader.ReadCount(reader.Remaining);
        for (int i = 0; i < count; i++) { sequences.Add(reader.VarUInt()); }
        return reader.AtEnd;
    }

    public static void AddOffer(ByteWriter frame, SnapshotOffer offer)
    {
        int start = BeginItem(frame, PeerItem.SnapshotOffer);
        frame.VarUInt(offer.Shard.Value);
        frame.VarUInt((ulong)offer.Machine);
        frame.U64(offer.From.Value);
        frame.U64(offer.To.Value);
        frame.VarUInt(offer.Term.Value);
        frame.U64(offer.Stream);
        frame.VarUInt(offer.Position.Index.Value);
        frame.VarUInt(offer.Position.Term.Value);
        frame.VarUInt((ulong)offer.Files.Length);
        foreach ((string name, long length) in offer.Files)
        {
            frame.Text(name);
            frame.VarUInt((ulong)length);
        }

        frame.Bytes(offer.Manifest.Span);
        EndItem(frame, start);
    }

    public static bool TryReadOffer(ReadOnlySpan<byte> body, out SnapshotOffer? offer)
    {
        var reader = new ByteReader(body);
        offer = null;
        var shard = new ShardId(reader.VarUInt());
        int machine = reader.ReadCount(int.MaxValue);
        var from = new ReplicaId(reader.U64());
        var to = new ReplicaId(reader.U64());
        var term = new Term(reader.VarUInt());
        ulong stream = reader.U64();
        var position = new LogPosition(new(reader.VarUInt()), new(reader.VarUInt()));
        int count = reader.ReadCount(Math.Min(MaxFiles, reader.Remaining));
        ImmutableArray<(string, long)>.Builder files = ImmutableArray.CreateBuilder<(string, long)>();
        for (int i = 0; i < count && !reader.Failed; i++)
        {
            string name = reader.Text();
            ulong length = reader.VarUInt();

            // The name becomes part of a path, so only plain file names are accepted from a peer.
            if (!IsPlainName(name) || length > long.MaxValue / MaxFiles) { return false; }
            files.Add((name, (long)length));
        }

        byte[] manifest = reader.Bytes().ToArray();
        if (!reader.AtEnd) { return false; }
        offer = new(shard, machine, from, to, term, stream, position, files.ToImmutable(), manifest);
        return true;
    }

    public static void AddChunk(ByteWriter frame, in SnapshotChunk chunk)
    {
        int start = BeginItem(frame, PeerItem.SnapshotChunk);
        frame.VarUInt(chunk.Shard.Value);
        frame.U64(chunk.Stream);
        frame.VarUInt((ulong)chunk.Offset);
        frame.Bytes(chunk.Bytes.Span);
        EndItem(frame, start);
    }

    public static bool TryReadChunk(ReadOnlyMemory<byte> body, out SnapshotChunk chunk)
    {
        ReadOnlySpan<byte> span = body.Span;
        var reader = new ByteReader(span);
        var shard = new ShardId(reader.VarUInt());
        ulong stream = reader.U64();
        ulong offset = reader.VarUInt();
        int length = reader.Bytes().Length;
        chunk = default;
        if (!reader.AtEnd || offset > long.MaxValue) { return false; }
        chunk = new(shard, stream, (long)offset, body.Slice(reader.Offset - length, length));
        return true;
    }

    public static void AddProgress(ByteWriter frame, in SnapshotProgress progress)
    {
        int start = BeginItem(frame, PeerItem.SnapshotProgress);
        frame.VarUInt(progress.Shard.Value);
        frame.U64(progress.Stream);
        frame.U8((byte)progress.State);
        frame.VarUInt((ulong)progress.Offset);
        EndItem(frame, start);
    }

    public static bool TryReadProgress(ReadOnlySpan<byte> body, out SnapshotProgress progress)
    {
        var reader = new ByteReader(body);
        var shard = new ShardId(reader.VarUInt());
        ulong stream = reader.U64();
        byte state = reader.U8();
        ulong offset = reader.VarUInt();
        progress = default;
        if (!reader.AtEnd || state is < 1 or > 3 || offset > long.MaxValue) { return false; }
        progress = new(shard, stream, (SnapshotState)state, (long)offset);
        return true;
    }

    /// <summary>Removes the next item from a frame. Returns false if that item is malformed.</summary>
    public static bool TryNext(ref ReadOnlyMemory<byte> frame, out PeerItem item, out ReadOnlyMemory<byte> body)
    {
        var reader = new ByteReader(frame.Span);
        item = (PeerItem)reader.U8();
        uint length = reader.U32();
        body = default;
        if (reader.Failed || length > (uint)reader.Remaining) { return false; }
        body = frame.Slice(reader.Offset, (int)length);
        frame = frame[(reader.Offset + (int)length)..];
        return true;
    }

    private static bool IsPlainName(string name) =>
        name.Length is > 0 and <= 64 && name[0] != '.' &&
        name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');

    private static int BeginItem(ByteWriter frame, PeerItem item)
    {
        frame.U8((byte)item);
        frame.U32(0);
        return frame.Length;
    }

    private static void EndItem(ByteWriter frame, int start)
    {
        uint length = (uint)(frame.Length - start);
        BinaryPrimitives.WriteUInt32LittleEndian(frame.Patch(start - 4, 4), length);
    }
}
