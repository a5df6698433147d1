using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Registry;

/// <summary>
/// Finds the version that has the schema of a request. A serializer derives its text from generated code, so it may
/// differ in form from the file that was registered.
/// </summary>
internal sealed class SchemaSearch(RegistryCall call, SentSchema sent, bool isLookup)
{
    /// <summary>A version that differs only in the indexes of its Protobuf messages.</summary>
    public SubjectVersion? Misnumbered { get; private set; }

    /// <summary>Returns the newest of the versions that has this schema in any form, or null.</summary>
    public async ValueTask<SubjectVersion?> FindAsync(List<SubjectVersion> versions)
    {
        SubjectVersion? same = versions.FindLast(one => one.Fingerprint == sent.Stored.Fingerprint)
            ?? versions.FindLast(one => one.Fingerprint == sent.OldFingerprint && OutlineOf(one) is null);
        if (same is not null || versions.Count == 0) { return same; }

        // As in Confluent's registry, the order of declarations counts in a registration that does not normalize.
        if (!isLookup && !sent.IsNormalized && sent.Parsed.Type != SchemaType.Avro) { return null; }
        UInt128 outline = await sent.OutlineAsync().ConfigureAwait(false);
        foreach (SubjectVersion version in Enumerable.Reverse(versions))
        {
            UInt128? known = OutlineOf(version);
            if ((known ?? outline) != outline || !MayMatch(version, isOld: known is null)) { continue; }
            var loader = new SchemaLoader(call, sent.Bytes);
            Schema other = await loader.LoadAsync(version.Id).ConfigureAwait(false);
            if (!await loader.ComputeAsync(memory => sent.Parsed.Matches(other, isLookup, memory))
                .ConfigureAwait(false))
            {
                continue;
            }

            // Release 5 compared normalized texts, and the producers that it has served keep their ids.
            if (sent.Parsed.HasIndexesOf(other, call.Flag("normalize")) || (known is null
                && (sent.Parsed.Normalized == other.Normalized
                    || sent.Parsed.HasIndexesOf(other, call.Flag("normalize"), inDescriptor: true))))
            {
                return version;
            }

            Misnumbered ??= version;
        }

        return null;
    }

    private UInt128? OutlineOf(SubjectVersion version) => SchemaQueries.OutlineOf(call.View, version.Id);

    // A registration parses a version without an outline only if the sender may have written out its references.
    private bool MayMatch(SubjectVersion version, bool isOld)
    {
        StoredSchema stored = SchemaReads.Find(call, version.Id);
        bool isWrittenOut = stored is { Type: "AVRO", References: [_, ..] } && sent.Stored.References.IsEmpty;
        return stored.Type == sent.Stored.Type && (isWrittenOut
            || ((isLookup || !isOld) && stored.References.ToHashSet().SetEquals(sent.Stored.References)));
    }
}
