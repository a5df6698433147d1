using Quorate.Core;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>Reads the schema registry from the first shard. The results include soft-deleted versions.</summary>
public static class SchemaQueries
{
    /// <summary>Returns the schema with an id, or null.</summary>
    public static StoredSchema? Find(IStoreReader store, int id)
    {
        if (!store.TryGet(SchemaRows.Schema(id), out ReadOnlySpan<byte> value)
            || value.Length == Fingerprints.Length)
        {
            return null;
        }

        var reader = new ByteReader(value);
        StoredSchema schema = StoredSchema.Read(ref reader);

        // A schema that a reset has left without a subject does not protect the versions that it refers to.
        return schema.References.All(one => Resolve(store, one) is not null) ? schema : null;
    }

    /// <summary>Returns the stored bytes of a schema.</summary>
    public static int SizeOf(IStoreReader store, int id) =>
        store.TryGet(SchemaRows.Schema(id), out ReadOnlySpan<byte> value) ? value.Length : 0;

    /// <summary>Returns the hash of a schema's outline, or null if the rules of release 5 have stored it.</summary>
    public static UInt128? OutlineOf(IStoreReader store, int id) =>
        store.TryGet(SchemaRows.Outline(id), out ReadOnlySpan<byte> hash) ? Fingerprints.Of(hash) : null;

    /// <summary>Returns the first id that a schema has had, or null.</summary>
    public static int? IdOf(IStoreReader store, UInt128 fingerprint) =>
        store.TryGet(SchemaRows.Id(fingerprint), out ReadOnlySpan<byte> id) ? SchemaRows.LastNumberIn(id) : null;

    /// <summary>Returns a version of a subject, or null.</summary>
    public static SubjectVersion? FindVersion(IStoreReader store, string subject, int number)
    {
        byte[] row = SchemaRows.Version(subject, number);
        return store.TryGet(row, out ReadOnlySpan<byte> value) ? SubjectVersion.Read(row, value) : null;
    }

    /// <summary>Returns the version that a reference names; null if it is gone or has another schema now.</summary>
    public static SubjectVersion? Resolve(IStoreReader store, StoredReference reference) =>
        FindVersion(store, reference.Subject, reference.Version) is { } found
        && found.Fingerprint == reference.Fingerprint ? found : null;

    /// <summary>Lists the versions of a subject in their order.</summary>
    public static IEnumerable<SubjectVersion> Versions(IStoreReader store, string subject) =>
        SchemaRows.Scan(store, SchemaRows.Versions(subject), static row => SubjectVersion.Read(row.Key, row.Value));

    /// <summary>Lists the versions of all subjects with a prefix, by subject.</summary>
    public static IEnumerable<SubjectVersion> AllVersions(IStoreReader store, string prefix = "") =>
        SchemaRows.Scan(store, SchemaRows.Subjects(prefix), static row => SubjectVersion.Read(row.Key, row.Value));

    /// <summary>Lists the versions that have a schema.</summary>
    public static IEnumerable<SubjectVersion> Uses(IStoreReader store, int id) => SchemaRows.Scan(
        store, SchemaRows.Uses(id),
        row => FindVersion(store, SchemaRows.SubjectIn(row.Key), SchemaRows.LastNumberIn(row.Key)))
        .OfType<SubjectVersion>();

    /// <summary>Lists the ids of the schemas that refer to a version.</summary>
    public static IEnumerable<int> Referrers(IStoreReader store, SubjectVersion version) => SchemaRows.Scan(
        store, SchemaRows.Referrers(version.Subject, version.Number), static row => SchemaRows.LastNumberIn(row.Key));
}
