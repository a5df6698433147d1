using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>Asks a member that holds a keyspace's first shard to plan a part. It changes nothing.</summary>
/// <param name="Position">The part's position in the request.</param>
/// <param name="Part">The part.</param>
/// <param name="Seed">As <see cref="PartRequest.Seed"/>.</param>
/// <param name="From">The client's address, for the audit log.</param>
/// <param name="IsLinearizable">True if a local view will not do.</param>
internal sealed record PlanQuestion(int Position, RequestedPart Part, ulong Seed, string From, bool IsLinearizable)
{
    /// <summary>The first byte of the question.</summary>
    public const byte Mark = 16;

    /// <summary>A position that asks only for the name of the part's user, from feature level 26.</summary>
    public const int OnlyUser = int.MaxValue;

    /// <summary>A position that asks only for the <see cref="PlannedPart.Owner"/>, from feature level 27.</summary>
    public const int OnlyOwner = int.MaxValue - 1;

    private const byte LinearizableFlag = 1;
    private const byte ReservedFlag = 2; // From feature level 27.

    /// <inheritdoc cref="PartRequest.IsReserved"/>
    public bool IsReserved { get; init; }

    /// <inheritdoc cref="PartRequest.Trace"/>
    public TraceHeaders? Trace { get; init; }

    /// <inheritdoc cref="PartRequest.IsRelayed"/>
    public bool IsRelayed { get; init; }

    /// <summary>Reads another member's question; null if it is malformed.</summary>
    public static PlanQuestion? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes[1..]);
        try
        {
            var question = new PlanQuestion(
                reader.ReadCount(int.MaxValue),
                new(reader.Text(), ReadElements(ref reader), ReadElements(ref reader),
                    new(ReadText(ref reader), ReadText(ref reader)) { IsOfPart = reader.Bool() }),
                reader.U64(), reader.Text(), IsLinearizable: false);
            byte flags = reader.U8();
            question = question with
            {
                IsLinearizable = (flags & LinearizableFlag) != 0,
                IsReserved = (flags & ReservedFlag) != 0,
            };
            if (reader.Remaining > 0 && reader.Text() is { Length: > 0 } user)
            {
                PartCredentials relayed = new(Token: null) { OnBehalfOf = user };
                question = question with { Part = question.Part with { Credentials = relayed } };
            }

            if (reader.Remaining > 0) { question = question with { IsRelayed = reader.Bool() }; }
            if (reader.Remaining > 0) { question = question with { Trace = new(reader.Text(), ReadText(ref reader)) }; }
            return reader.AtEnd ? question : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Writes it for another member.</summary>
    /// <param name="level">The feature level of all members. Older ones would refuse the last fields.</param>
    public ReadOnlyMemory<byte> Encode(int level = FeatureLevel.Newest)
    {
        var writer = new ByteWriter();
        writer.U8(Mark);
        writer.VarUInt((ulong)Position);
        writer.Text(Part.Keyspace);
        foreach (ImmutableArray<JsonElement> list in new[] { Part.Conditions, Part.Operations })
        {
            writer.VarUInt((ulong)list.Length);
            foreach (JsonElement element in list) { writer.Bytes(JsonMarshal.GetRawUtf8Value(element)); }
        }

        WriteText(writer, Part.Credentials.Token);
        WriteText(writer, Part.Credentials.CertificateUser);
        writer.Bool(Part.Credentials.IsOfPart);
        writer.U64(Seed);
        writer.Text(From);
        writer.U8((byte)((IsLinearizable ? LinearizableFlag : 0) | (IsReserved ? ReservedFlag : 0)));
        if (level < FeatureLevel.TracedPlans || (Trace is null && !IsRelayed))
        {
            if (Part.Credentials.OnBehalfOf is { } user) { writer.Text(user); }
            return writer.WrittenMemory;
        }

        writer.Text(Part.Credentials.OnBehalfOf ?? "");
        writer.Bool(IsRelayed);
        if (Trace is not null)
        {
            writer.Text(Trace.Parent);
            WriteText(writer, Trace.State);
        }

        return writer.WrittenMemory;
    }

    private static void WriteText(ByteWriter writer, string? text)
    {
        writer.Bool(text is not null);
        if (text is not null) { writer.Text(text); }
    }

    private static string? ReadText(ref ByteReader reader) => reader.Bool() ? reader.Text() : null;

    private static ImmutableArray<JsonElement> ReadElements(ref ByteReader reader)
    {
        var elements = new JsonElement[reader.ReadCount(TransactionLimits.MaxOperations)];
        var options = new JsonDocumentOptions { MaxDepth = RequestedTransaction.MaxDepth };
        for (int i = 0; i < elements.Length; i++) { elements[i] = JsonElement.Parse(reader.Bytes(), options); }
        return [.. elements];
    }
}

/// <summary>The answer to a <see cref="PlanQuestion"/>.</summary>
/// <param name="Parts">One for each shard, with its label.</param>
/// <param name="Error">Why there are none.</param>
internal sealed record PlanAnswer(ImmutableArray<PlannedPart> Parts, TransactionError? Error = null)
{
    /// <summary>Reads another member's answer; null if it is malformed.</summary>
    public static PlanAnswer? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        TransactionError? error = reader.Bool() ? TransactionError.Read(ref reader) : null;
        var parts = new PlannedPart[reader.ReadCount(reader.Remaining)];
        for (int i = 0; i < parts.Length; i++)
        {
            parts[i] = new(new(reader.VarUInt()), reader.Bytes().ToArray())
            {
                Rank = (PartRank)reader.U8(),
                Slot = reader.VarInt32(),
                Label = reader.Bytes().ToArray(),
            };
        }

        ulong owner = reader.Remaining > 0 ? reader.U64() : 0;
        for (int i = 0; i < parts.Length && reader.Remaining > 0; i++)
        {
            byte[] locks = reader.Bytes().ToArray();
            ulong[] keys = new ulong[reader.ReadCount(reader.Remaining / sizeof(ulong))];
            for (int key = 0; key < keys.Length; key++) { keys[key] = reader.U64(); }
            parts[i] = parts[i] with { Locks = locks, WrittenKeys = [.. keys] };
        }

        return reader.AtEnd ? new([.. parts.Select(part => part with { Owner = owner })], error) : null;
    }

    /// <summary>Writes it for another member.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        writer.Bool(Error is not null);
        Error?.Write(writer);
        writer.VarUInt((ulong)Parts.Length);
        foreach (PlannedPart part in Parts)
        {
            writer.VarUInt(part.Shard.Value);
            writer.Bytes(part.Payload.Span);
            writer.U8((byte)part.Rank);
            writer.VarInt(part.Slot);
            writer.Bytes(part.Label.Span);
        }

        // From feature level 27, either all parts of a keyspace have locks or none has.
        if (Parts is [{ Owner: not 0 } or { Locks: not null }, ..]) { writer.U64(Parts[0].Owner); }
        foreach (PlannedPart part in Parts.Where(static part => part.Locks is not null))
        {
            writer.Bytes(part.Locks);
            writer.VarUInt((ulong)part.WrittenKeys.Length);
            foreach (ulong key in part.WrittenKeys) { writer.U64(key); }
        }

        return writer.WrittenMemory;
    }
}
