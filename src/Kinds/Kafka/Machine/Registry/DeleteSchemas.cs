using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>Deletes one version of a subject, or all. The reply has their numbers.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="Version">A number, <see cref="SubjectVersion.Latest"/>, or 0 for all versions.</param>
/// <param name="IsPermanent">True for the second step, which frees the space.</param>
public sealed record DeleteSchemas(string Subject, int Version, bool IsPermanent)
{
    internal const byte Number = 0x71;

    /// <summary>Writes the command.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(Number);
        to.Text(Subject);
        to.VarInt(Version);
        to.Bool(IsPermanent);
    }

    internal static RegistryReply Apply(ref ByteReader from, StreamState state)
    {
        var command = new DeleteSchemas(from.Text(), from.VarInt32(), from.Bool());
        return from.AtEnd && SubjectNames.IsValid(command.Subject)
            ? RegistryReply.Authorize(state, AclOperation.Delete, command.Subject) ?? command.Run(state)
            : RegistryReply.Malformed;
    }

    /// <summary>
    /// Forgets subjects and settings for the reset of a test cluster. Connected producers keep their ids, so all
    /// schemas stay readable, and so do the versions that they refer to.
    /// </summary>
    internal static void Reset(IStoreWriter store)
    {
        Baseline.Clear(store, SchemaRows.Settings(""));
        foreach (SubjectVersion version in SchemaQueries.AllVersions(store).ToList())
        {
            if (!SchemaQueries.Referrers(store, version).Any()) { version.Remove(store); }
        }
    }

    // The fingerprint stays under the id, so that no other schema can get it.
    private static void Erase(IStoreWriter store, SubjectVersion version)
    {
        version.Remove(store);
        foreach (int id in SchemaQueries.Referrers(store, version).ToList())
        {
            store.Delete(SchemaRows.Referrer(version.Subject, version.Number, id));
        }

        if (SchemaQueries.Uses(store, version.Id).Any()) { return; }
        foreach (StoredReference one in SchemaQueries.Find(store, version.Id)?.References ?? [])
        {
            store.Delete(SchemaRows.Referrer(one.Subject, one.Version, version.Id));
        }

        store.Put(SchemaRows.Schema(version.Id), Fingerprints.BytesOf(version.Fingerprint));
    }

    private RegistryReply Run(StreamState state)
    {
        IStoreWriter store = state.Store;
        List<SubjectVersion> all = [.. SchemaQueries.Versions(store, Subject)];
        if (all.Count == 0) { return RegistryReply.NoSubject(Subject); }
        List<SubjectVersion> named = Version == SubjectVersion.Latest
            ? [.. all.Where(one => IsPermanent || !one.IsDeleted).TakeLast(1)]
            : all.FindAll(one => Version == 0 || one.Number == Version);
        if (Objection(store, named) is { } refusal) { return refusal; }
        named.RemoveAll(one => one.IsDeleted != IsPermanent);
        foreach (SubjectVersion version in Enumerable.Reverse(named))
        {
            if (IsPermanent) { Erase(store, version); }
            else { (version with { IsDeleted = true }).Put(store); }
        }

        bool isGone = IsPermanent
            ? named.Count == all.Count
            : Version == 0 && state.Level < FeatureLevel.RegistrySettings;
        if (isGone) { store.Delete(SchemaRows.Settings(Subject)); }
        return RegistryReply.Of(named.Select(static one => one.Number));
    }

    private RegistryReply? Objection(IStoreReader store, List<SubjectVersion> named)
    {
        if (named.Count == 0) { return RegistryReply.NoVersion(Version); }
        if (SubjectSettings.Effective(store, Subject).IsReadOnly) { return RegistryReply.ReadOnly; }
        string what = Version == 0 ? $"Subject '{Subject}'" : $"Version {named[0].Number} of '{Subject}'";
        if (named.TrueForAll(static one => one.IsDeleted) != IsPermanent)
        {
            return IsPermanent
                ? new(
                    Version == 0 ? RegistryError.SubjectNotDeleted : RegistryError.VersionNotDeleted,
                    $"{what} was not soft deleted. Delete it without permanent=true first.")
                : new(
                    Version == 0 ? RegistryError.SubjectDeleted : RegistryError.VersionDeleted,
                    $"{what} was soft deleted. Add permanent=true to delete it permanently.");
        }

        // A soft-deleted schema is still readable by its id, so its references must stay readable too.
        SubjectVersion? referrer = named.SelectMany(one => SchemaQueries.Referrers(store, one))
            .SelectMany(id => SchemaQueries.Uses(store, id))
            .FirstOrDefault(one => (IsPermanent || !one.IsDeleted) && (Version != 0 || one.Subject != Subject));
        return referrer is null ? null : new(
            RegistryError.Referenced,
            $"{what} is referenced by schema {referrer.Id}. Delete that {(IsPermanent ? "permanently " : "")}first.");
    }
}
