using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>Adds a version to a subject, if the door's check still applies. The reply has the id and version.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="Schema">The schema.</param>
/// <param name="Id">The id that the client demands, or null.</param>
/// <param name="Version">The version that the client demands, or 0.</param>
public sealed record RegisterSchema(string Subject, StoredSchema Schema, int? Id, int Version)
{
    internal const byte Number = 0x70;
    internal const byte OutlinedNumber = 0x73;

    private const int MaxVersions = 10_000;

    // Lower ids are left to imports. A registry that imports ours can continue above them.
    private const int FirstId = 10_000_000;
    private const int IdCount = 2_000_000_000;

    /// <summary>The compatibility level that the door has checked. It is empty without a check.</summary>
    public string CheckedLevel { get; init; } = "";

    /// <summary>The ids of the schemas with which the door has compared this one.</summary>
    public ImmutableArray<int> CheckedIds { get; init; } = [];

    /// <summary>A hash that all forms of the schema share. Without it, the command is that of release 5.</summary>
    public UInt128? Outline { get; init; }

    /// <summary>True if a version with the same schema would make the command unnecessary.</summary>
    public bool Accepts(SubjectVersion version) =>
        !version.IsDeleted && (Id is null || Id == version.Id) && (Version == 0 || Version == version.Number);

    /// <summary>Writes the command.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(Outline is null ? Number : OutlinedNumber);
        if (Outline is { } outline)
        {
            to.Raw(Fingerprints.BytesOf(outline));
            to.Bool(Id is not null);
        }

        to.Text(Subject);
        to.Raw(Schema.Encode());
        to.VarUInt((ulong)(Id ?? 0));
        to.VarUInt((ulong)Version);
        to.Text(CheckedLevel);
        foreach (int id in CheckedIds) { to.VarInt(id); }
    }

    internal static RegistryReply Apply(ref ByteReader from, StreamState state) =>
        Apply(outline: null, hasId: false, ref from, state);

    internal static RegistryReply ApplyOutlined(ref ByteReader from, StreamState state) =>
        Apply(Fingerprints.Read(ref from), from.Bool(), ref from, state);

    private static RegistryReply Apply(UInt128? outline, bool hasId, ref ByteReader from, StreamState state)
    {
        var command = new RegisterSchema(
            from.Text(), StoredSchema.Read(ref from), from.ReadCount(int.MaxValue), from.ReadCount(int.MaxValue))
        {
            Outline = outline,
            CheckedLevel = from.Text(),
            CheckedIds = RegistryReply.ReadNumbers(ref from),
        };
        if (command.Id == 0 && !hasId) { command = command with { Id = null }; }
        return from.AtEnd && SubjectNames.IsValid(command.Subject) && command.Schema.IsValid
            ? RegistryReply.Authorize(state, AclOperation.Write, command.Subject) ?? command.Run(state)
            : RegistryReply.Malformed;
    }

    private static RegistryReply Refuse(string message) => new(RegistryError.NotPermitted, message);

    private RegistryReply Run(StreamState state)
    {
        IStoreWriter store = state.Store;
        List<SubjectVersion> versions = [.. SchemaQueries.Versions(store, Subject)];
        if (versions.FindLast(one => one.Fingerprint == Schema.Fingerprint && Accepts(one)) is { } known)
        {
            return RegistryReply.Of(known.Id, known.Number);
        }

        int last = versions.Count == 0 ? 0 : versions[^1].Number;
        if (Objection(store, versions, last) is { } refusal) { return refusal; }
        if (state.IsFull) { return RegistryReply.NoSpace; }

        int? firstId = SchemaQueries.IdOf(store, Schema.Fingerprint);
        (int id, int number) = (Id ?? firstId ?? DeriveId(store), Version > 0 ? Version : last + 1);
        if (firstId is null) { store.Put(SchemaRows.Id(Schema.Fingerprint), SchemaRows.Number(id)); }

        // An id without an outline keeps the numbering of messages that its records have.
        if (Outline is { } outline && !store.TryGet(SchemaRows.Schema(id), out _))
        {
            store.Put(SchemaRows.Outline(id), Fingerprints.BytesOf(outline));
        }

        store.Put(SchemaRows.Schema(id), Schema.Encode());
        foreach (StoredReference one in Schema.References)
        {
            store.Put(SchemaRows.Referrer(one.Subject, one.Version, id), []);
        }

        new SubjectVersion(Subject, number, id, Schema.Fingerprint, IsDeleted: false).Put(store);
        return RegistryReply.Of(id, number);
    }

    private RegistryReply? Objection(IStoreReader store, List<SubjectVersion> versions, int last)
    {
        var settings = SubjectSettings.Effective(store, Subject);
        if (settings.IsReadOnly) { return RegistryReply.ReadOnly; }
        bool imports = settings.Mode == SubjectSettings.Import;
        if (imports != Id.HasValue)
        {
            return Refuse(imports
                ? "The mode is IMPORT. Give the schema an id, or set the mode READWRITE."
                : "Only the mode IMPORT accepts an id. Remove the id, or set that mode.");
        }

        bool isChecked = imports || (settings.Level == CheckedLevel
            && settings.Compared(versions).Select(static one => one.Id).SequenceEqual(CheckedIds));
        bool acceptsDeleted = imports && Outline is not null;
        if (!isChecked || Schema.References.Any(one =>
            SchemaQueries.Resolve(store, one) is not { } found || (found.IsDeleted && !acceptsDeleted)))
        {
            return new(RegistryError.Stale, "");
        }

        if (versions.Count >= MaxVersions || last == int.MaxValue)
        {
            return Refuse("The subject has reached its limit of versions. Delete some of them permanently.");
        }

        if (!imports)
        {
            return Version == 0 || Version == last + 1
                ? null
                : new(RegistryError.InvalidSchema, $"The subject's next version is {last + 1}, not {Version}.");
        }

        return IsOfAnother(store, Id!.Value)
                ? Refuse($"The id {Id} belongs to another schema, and is never used again.")
            : versions.Exists(one => one.Number == Version && one.Id != Id)
                ? Refuse($"Version {Version} of the subject has another id.")
            : null;
    }

    // A counter would start again after a restore, or in a new keyspace of the same name.
    private int DeriveId(IStoreReader store)
    {
        int place = (int)((ulong)(Schema.Fingerprint & ulong.MaxValue) % IdCount);
        while (IsOfAnother(store, FirstId + place)) { place = (place + 1) % IdCount; }
        return FirstId + place;
    }

    private bool IsOfAnother(IStoreReader store, int id) =>
        store.TryGet(SchemaRows.Schema(id), out ReadOnlySpan<byte> value)
        && !value.StartsWith(Fingerprints.BytesOf(Schema.Fingerprint));
}
