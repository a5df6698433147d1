using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Transactions;

/// <summary>A command of two-phase commit, which the state machines of all kinds apply alike.</summary>
public abstract record TransactionCommand
{
    // The optional fields of Decide.
    private const int HasClient = 1;
    private const int HasReservation = 2;
    private const int HasOwner = 4;

    private TransactionCommand()
    {
    }

    // The second byte of a command. The first is that of a KvCommand, which no kind uses for its own commands.
    private enum Kind : byte
    {
        Claim = 118,
        Recall = 119,
        Prepare = 120,
        Decide = 121,
        Settle = 122,
        Resolve = 123,
        Forget = 124,
        CloseGate = 125,
        OpenGate = 126,
    }

    /// <summary>True if the bytes are meant as a transaction command.</summary>
    public static bool Is(ReadOnlySpan<byte> command) =>
        command is [KvCommand.Format, >= (byte)Kind.Claim and <= (byte)Kind.OpenGate, ..];

    /// <summary>True for Prepare and Decide. The other commands end transactions or hold them back.</summary>
    public static bool BeginsWork(ReadOnlySpan<byte> command) =>
        command is [KvCommand.Format, (byte)Kind.Prepare or (byte)Kind.Decide, ..];

    /// <summary>True for Claim and Recall.</summary>
    public static bool IsAboutId(ReadOnlySpan<byte> command) =>
        command is [KvCommand.Format, (byte)Kind.Claim or (byte)Kind.Recall, ..];

    /// <summary>Reads a command. Returns null if it is malformed.</summary>
    public static TransactionCommand? Decode(ReadOnlySpan<byte> bytes)
    {
        if (!Is(bytes)) { return null; }
        var reader = new ByteReader(bytes[2..]);
        TransactionCommand command = (Kind)bytes[1] switch
        {
            Kind.Claim => new Claim(ClientId.Read(ref reader), OutcomePlace.Read(ref reader)),
            Kind.Recall => ReadRecall(ref reader),
            Kind.Prepare => new Prepare(
                AttemptId.Read(ref reader), reader.U64(), new(reader.VarUInt()), TransactionCodec.Copy(ref reader))
            {
                ResultLimit = reader.Remaining > 0 ? reader.ReadCount(int.MaxValue) : null,
                Reservation = reader.Remaining > 0 ? Settlement.Read(ref reader) : null,
            },
            Kind.Decide => ReadDecide(ref reader),
            Kind.Settle => new Settle(TransactionCodec.List(ref reader, Settlement.Read)),
            Kind.Resolve => new Resolve(AttemptId.Read(ref reader)),
            Kind.Forget => new Forget(TransactionCodec.List(ref reader, AttemptId.Read)),
            Kind.CloseGate => new CloseGate(reader.U64(), (GateLevel)reader.U8())
            {
                Age = reader.U64(),
                IsPermanent = reader.Bool(),
            },
            _ => new OpenGate(reader.U64()),
        };
        return reader.AtEnd ? command : null;
    }

    /// <summary>Writes the command for the log.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        writer.U8(KvCommand.Format);
        Write(writer);
        return writer.WrittenMemory;
    }

    private protected abstract void Write(ByteWriter writer);

    private static Recall ReadRecall(ref ByteReader reader)
    {
        (ClientId id, int slot) = (ClientId.Read(ref reader), reader.ReadCount(SlotRange.Count - 1));
        return new(id with { Owner = reader.Remaining > 0 ? reader.U64() : 0 }, slot);
    }

    private static Decide ReadDecide(ref ByteReader reader)
    {
        var decide = new Decide(AttemptId.Read(ref reader), reader.U64(), TransactionCodec.Copy(ref reader))
        {
            Participants = TransactionCodec.List(ref reader, Participant.Read),
        };
        int fields = reader.ReadCount(HasClient | HasReservation | HasOwner);
        return decide with
        {
            Reservation = (fields & HasReservation) == 0 ? null : Settlement.Read(ref reader),
            Client = (fields & HasClient) == 0 ? null : new(
                ClientId.Read(ref reader) with { Owner = (fields & HasOwner) == 0 ? 0 : reader.U64() },
                reader.ReadCount(SlotRange.Count - 1), TransactionCodec.Copy(ref reader),
                (TransactionStatus)reader.U8(), TransactionCodec.List(ref reader, PartResult.Read)),
            Cursor = reader.Remaining > 0 ? RelayCursor.Read(ref reader) : null,
        };
    }

    /// <summary>
    /// Ties a request to one place for its outcome. The reply is Done, or Displaced if the request has another place.
    /// </summary>
    /// <param name="Id">The request's id.</param>
    /// <param name="Place">Where this attempt would store the outcome.</param>
    public sealed record Claim(ClientId Id, OutcomePlace Place) : TransactionCommand
    {
        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.Claim);
            Id.Write(writer);
            Place.Write(writer);
        }
    }

    /// <summary>Asks for the stored outcome of a request. The reply is Displaced if there is none.</summary>
    /// <param name="Id">The request's id.</param>
    /// <param name="Slot">The slot of its <see cref="OutcomePlace"/>.</param>
    public sealed record Recall(ClientId Id, int Slot) : TransactionCommand
    {
        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.Recall);
            Id.Write(writer);
            writer.VarUInt((ulong)Slot);
            if (Id.Owner != 0) { writer.U64(Id.Owner); }
        }
    }

    /// <summary>Asks a participant to check a part, and to store it with its locks.</summary>
    /// <param name="Attempt">The attempt.</param>
    /// <param name="Age">When the transaction began, in microseconds of the driver's wall clock.</param>
    /// <param name="Coordinator">The shard that will know the outcome.</param>
    /// <param name="Part">The conditions and operations, in the form of the shard's kind.</param>
    public sealed record Prepare(AttemptId Attempt, ulong Age, ShardId Coordinator, ReadOnlyMemory<byte> Part)
        : TransactionCommand
    {
        /// <summary>The size of results for which the driver has memory, or null.</summary>
        public int? ResultLimit { get; init; }

        /// <summary>
        /// A prepared part of the same transaction, whose locks this part takes over; or null. If it names an entry,
        /// the reply is Aborted unless the shard has held that part ever since.
        /// </summary>
        public Settlement? Reservation { get; init; }

        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.Prepare);
            Attempt.Write(writer);
            writer.U64(Age);
            writer.VarUInt(Coordinator.Value);
            writer.Bytes(Part.Span);
            if (ResultLimit is not null || Reservation is not null)
            {
                writer.VarUInt((ulong)(ResultLimit ?? int.MaxValue));
            }

            Reservation?.Write(writer);
        }
    }

    /// <summary>Asks the coordinator to execute its own part, and to record the commit in the same entry.</summary>
    /// <param name="Attempt">The attempt.</param>
    /// <param name="Age">As for <see cref="Prepare"/>.</param>
    /// <param name="Part">The coordinator's own part.</param>
    public sealed record Decide(AttemptId Attempt, ulong Age, ReadOnlyMemory<byte> Part) : TransactionCommand
    {
        /// <summary>The shards that have prepared.</summary>
        public ImmutableArray<Participant> Participants { get; init; } = [];

        /// <summary>What the coordinator records under the client's id; null if the request has no id.</summary>
        public ClientRequest? Client { get; init; }

        /// <summary>The cursor that the commit advances, or null. With a cursor, the part may be empty.</summary>
        public RelayCursor? Cursor { get; init; }

        /// <inheritdoc cref="Prepare.Reservation"/>
        public Settlement? Reservation { get; init; }

        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.Decide);
            Attempt.Write(writer);
            writer.U64(Age);
            writer.Bytes(Part.Span);
            TransactionCodec.List(writer, Participants, static (one, to) => one.Write(to));
            int ofClient = Client is null ? 0 : Client.Id.Owner == 0 ? HasClient : HasClient | HasOwner;
            writer.U8((byte)(ofClient | (Reservation is null ? 0 : HasReservation)));
            Reservation?.Write(writer);
            if (Client is not null)
            {
                Client.Id.Write(writer);
                if (Client.Id.Owner != 0) { writer.U64(Client.Id.Owner); }
                writer.VarUInt((ulong)Client.Slot);
                writer.Bytes(Client.Label.Span);
                writer.U8((byte)Client.Vote);
                TransactionCodec.List(writer, Client.Results, static (one, to) => one.Write(to));
            }

            Cursor?.Write(writer);
        }
    }

    /// <summary>Commits or discards prepared parts, and releases their locks. It cannot fail.</summary>
    /// <param name="Attempts">The attempts with their outcomes.</param>
    public sealed record Settle(ImmutableArray<Settlement> Attempts) : TransactionCommand
    {
        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.Settle);
            TransactionCodec.List(writer, Attempts, static (one, to) => one.Write(to));
        }
    }

    /// <summary>Asks the coordinator for an attempt's outcome. An undecided attempt is aborted.</summary>
    /// <param name="Attempt">The attempt.</param>
    public sealed record Resolve(AttemptId Attempt) : TransactionCommand
    {
        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.Resolve);
            Attempt.Write(writer);
        }
    }

    /// <summary>Deletes commit records whose participants have all settled.</summary>
    /// <param name="Attempts">The attempts.</param>
    public sealed record Forget(ImmutableArray<AttemptId> Attempts) : TransactionCommand
    {
        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.Forget);
            TransactionCodec.List(writer, Attempts, static (one, to) => one.Write(to));
        }
    }

    /// <summary>Closes a gate for 2 s. The reply is Conflict if the shard does not close it.</summary>
    /// <param name="Owner">A random number, or <see cref="Gate.DrainOwner"/>.</param>
    /// <param name="Level">What the gate refuses.</param>
    public sealed record CloseGate(ulong Owner, GateLevel Level) : TransactionCommand
    {
        /// <summary>See <see cref="Gate.Age"/>.</summary>
        public ulong Age { get; init; }

        /// <summary>True if the gate stays closed until its owner opens it.</summary>
        public bool IsPermanent { get; init; }

        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.CloseGate);
            writer.U64(Owner);
            writer.U8((byte)Level);
            writer.U64(Age);
            writer.Bool(IsPermanent);
        }
    }

    /// <summary>Opens a gate.</summary>
    /// <param name="Owner">As it was closed.</param>
    public sealed record OpenGate(ulong Owner) : TransactionCommand
    {
        private protected override void Write(ByteWriter writer)
        {
            writer.U8((byte)Kind.OpenGate);
            writer.U64(Owner);
        }
    }
}

/// <summary>The outcome of an attempt, for one participant.</summary>
/// <param name="Attempt">The attempt.</param>
/// <param name="PreparedIn">
/// The entry that prepared the committed part. If the attempt has aborted, it is zero or <see cref="Fenced"/>.
/// </param>
public readonly record struct Settlement(AttemptId Attempt, LogIndex PreparedIn)
{
    /// <summary>
    /// Marks an abort that relies on the coordinator's fence (<see cref="StepOrder"/>). No entry has this index, so
    /// every release discards the part, as it does for zero.
    /// </summary>
    internal static readonly LogIndex Fenced = new(ulong.MaxValue);

    internal static Settlement Read(ref ByteReader reader) => new(AttemptId.Read(ref reader), new(reader.VarUInt()));

    internal void Write(ByteWriter writer)
    {
        Attempt.Write(writer);
        writer.VarUInt(PreparedIn.Value);
    }
}

/// <summary>What a Decide carries of a request that has an id.</summary>
/// <param name="Id">The id.</param>
/// <param name="Slot">The coordinator's <see cref="PlannedPart.Slot"/>, in which the outcome is stored.</param>
/// <param name="Label">The coordinator's <see cref="PlannedPart.Label"/>.</param>
/// <param name="Vote">Done, or why a participant refused. A refusal is only recorded, and nothing executes.</param>
/// <param name="Results">What the participants returned; empty if that is too large to keep.</param>
public sealed record ClientRequest(
    ClientId Id, int Slot, ReadOnlyMemory<byte> Label, TransactionStatus Vote, ImmutableArray<PartResult> Results);
