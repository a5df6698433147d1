using Quorate.Core;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>One version of a subject.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="Number">The version, from 1.</param>
/// <param name="Id">The id of its schema.</param>
/// <param name="Fingerprint">The fingerprint of its schema.</param>
/// <param name="IsDeleted">True after a soft deletion.</param>
public sealed record SubjectVersion(string Subject, int Number, int Id, UInt128 Fingerprint, bool IsDeleted)
{
    /// <summary>Stands for the highest number.</summary>
    public const int Latest = -1;

    /// <summary>What the producers have shown, if release 5 stored the schema.</summary>
    public MessageNumberings Numberings { get; init; }

    internal static SubjectVersion Read(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        return new(
            SchemaRows.SubjectIn(row), SchemaRows.LastNumberIn(row), from.VarInt32(),
            Fingerprints.Read(ref from), from.Bool())
        {
            Numberings = from.Remaining > 0 ? (MessageNumberings)from.U8() : MessageNumberings.None,
        };
    }

    internal void Put(IStoreWriter store)
    {
        var value = new ByteWriter(32);
        value.VarInt(Id);
        value.Raw(Fingerprints.BytesOf(Fingerprint));
        value.Bool(IsDeleted);
        if (Numberings != MessageNumberings.None) { value.U8((byte)Numberings); }
        store.Put(SchemaRows.Version(Subject, Number), value.Written);
        store.Put(SchemaRows.Use(this), []);
    }

    internal void Remove(IStoreWriter store)
    {
        store.Delete(SchemaRows.Version(Subject, Number));
        store.Delete(SchemaRows.Use(this));
    }
}
