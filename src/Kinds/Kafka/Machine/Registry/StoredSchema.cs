using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>A schema's reference to another one.</summary>
/// <param name="Name">The name under which the schema imports it.</param>
/// <param name="Subject">The subject of the other schema.</param>
/// <param name="Version">Its version.</param>
/// <param name="Fingerprint">Identifies the other schema, because version numbers can be used again.</param>
public sealed record StoredReference(string Name, string Subject, int Version, UInt128 Fingerprint);

/// <summary>A schema, which the machine does not parse.</summary>
/// <param name="Fingerprint">A hash of all other fields. Clients know it as the schema's GUID.</param>
/// <param name="Type">One of <see cref="Types"/>.</param>
/// <param name="Text">Its canonical or normalized text.</param>
/// <param name="References">Its direct references.</param>
public sealed record StoredSchema(
    UInt128 Fingerprint, string Type, string Text, ImmutableArray<StoredReference> References)
{
    /// <summary>The names of the formats.</summary>
    public static ImmutableArray<string> Types { get; } = ["JSON", "PROTOBUF", "AVRO"];

    internal bool IsValid => Types.Contains(Type) && References.All(static one => SubjectNames.IsValid(one.Subject));

    /// <summary>Returns its bytes. Ids are derived from them, so they must never change.</summary>
    public byte[] Encode()
    {
        var to = new ByteWriter(Text.Length + 64);
        to.Raw(Fingerprints.BytesOf(Fingerprint));
        to.Text(Type);
        to.Text(Text);
        to.VarUInt((ulong)References.Length);
        foreach (StoredReference reference in References)
        {
            to.Text(reference.Name);
            to.Text(reference.Subject);
            to.VarInt(reference.Version);
            to.Raw(Fingerprints.BytesOf(reference.Fingerprint));
        }

        return to.ToArray();
    }

    internal static StoredSchema Read(ref ByteReader from)
    {
        (UInt128 fingerprint, string type, string text) = (Fingerprints.Read(ref from), from.Text(), from.Text());
        var references = new List<StoredReference>();
        for (int left = from.ReadCount(from.Remaining); left > 0 && !from.Failed; left--)
        {
            references.Add(new(from.Text(), from.Text(), from.VarInt32(), Fingerprints.Read(ref from)));
        }

        return new(fingerprint, type, text, [.. references]);
    }
}
