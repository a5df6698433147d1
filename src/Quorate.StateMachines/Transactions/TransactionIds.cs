using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>Names one attempt to commit a transaction.</summary>
/// <param name="Driver">A random number that names one driver in one run of its process.</param>
/// <param name="Sequence">Rises with each attempt of that driver, from 1.</param>
public readonly record struct AttemptId(ulong Driver, ulong Sequence)
{
    /// <summary>The seed for the random choices of its parts.</summary>
    public ulong Seed => unchecked((Sequence * 0x9E3779B97F4A7C15) ^ Driver);

    /// <summary>The form that operators see and type.</summary>
    public override string ToString() => $"{Driver:x16}-{Sequence}";

    /// <summary>Reads the form that operators type. Returns null for any other text.</summary>
    public static AttemptId? Parse(string text) =>
        text.Length > 17 && text[16] == '-'
        && ulong.TryParse(text.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, null, out ulong driver)
        && ulong.TryParse(text.AsSpan(17), NumberStyles.None, null, out ulong sequence)
            ? new(driver, sequence)
            : null;

    internal static AttemptId Read(ref ByteReader reader) => new(reader.U64(), reader.VarUInt());

    internal void Write(ByteWriter writer)
    {
        writer.U64(Driver);
        writer.VarUInt(Sequence);
    }
}

/// <summary>A shard that has prepared a part.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="PreparedIn">The entry of its log that prepared the part. Only that part may commit.</param>
public readonly record struct Participant(ShardId Shard, LogIndex PreparedIn)
{
    internal static Participant Read(ref ByteReader reader) => new(new(reader.VarUInt()), new(reader.VarUInt()));

    internal void Write(ByteWriter writer)
    {
        writer.VarUInt(Shard.Value);
        writer.VarUInt(PreparedIn.Value);
    }
}

/// <summary>Where the outcome of a client id is stored. A split does not change it.</summary>
/// <param name="Keyspace">The first shard of the coordinator's keyspace, which no later keyspace has.</param>
/// <param name="Slot">The coordinator's <see cref="PlannedPart.Slot"/>.</param>
public readonly record struct OutcomePlace(ShardId Keyspace, int Slot)
{
    /// <summary>Reads the results of the status <see cref="TransactionStatus.Displaced"/>.</summary>
    public static OutcomePlace In(PartResult result)
    {
        var reader = new ByteReader(result.Bytes.Span);
        return Read(ref reader);
    }

    internal static OutcomePlace Read(ref ByteReader reader) =>
        new(new(reader.VarUInt()), reader.ReadCount(SlotRange.Count - 1));

    internal void Write(ByteWriter writer)
    {
        writer.VarUInt(Keyspace.Value);
        writer.VarUInt((ulong)Slot);
    }
}

/// <summary>The id that a client gave its request, by which it can repeat the request safely.</summary>
/// <param name="Id">A hash of the id.</param>
/// <param name="Content">A hash of the request without its credentials.</param>
public readonly record struct ClientId(UInt128 Id, UInt128 Content)
{
    /// <summary>
    /// The hash of the user who chose the id. It is 0 without a login, and before
    /// <see cref="FeatureLevel.PartOwners"/>. Only Decide and Recall carry it.
    /// </summary>
    public ulong Owner { get; init; }

    /// <summary>Returns the <see cref="Owner"/> for a user's name.</summary>
    public static ulong OwnerOf(string user) => (ulong)(Hash(Encoding.UTF8.GetBytes(user)) >> 64) | 1;

    /// <summary>Hashes an id and the content of its request.</summary>
    public static ClientId Of(ReadOnlySpan<byte> id, ReadOnlySpan<byte> content) => new(Hash(id), Hash(content));

    internal static ClientId Read(ref ByteReader reader) =>
        new(new(reader.U64(), reader.U64()), new(reader.U64(), reader.U64()));

    internal void Write(ByteWriter writer)
    {
        foreach (UInt128 hash in (ReadOnlySpan<UInt128>)[Id, Content])
        {
            writer.U64((ulong)(hash >> 64));
            writer.U64(unchecked((ulong)hash));
        }
    }

    private static UInt128 Hash(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(bytes));
}
