using System.Security.Cryptography;
using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Registry;

/// <summary>The schema in the body of a request.</summary>
/// <param name="Stored">The form in which it would be stored.</param>
/// <param name="Parsed">The schema.</param>
/// <param name="Bytes">The memory that the request holds for it.</param>
internal sealed record SentSchema(StoredSchema Stored, Schema Parsed, long Bytes)
{
    /// <summary>Parses the schema, and resolves its references in the request's view.</summary>
    public static async ValueTask<SentSchema> ReadAsync(RegistryCall call, bool isLookup = false)
    {
        if (call.Body.Used.FirstOrDefault(static name =>
            name is "ruleSet" or "metadata" or "schemaTagsToAdd" or "schemaTagsToRemove") is { } unsupported)
        {
            throw RegistryException.Unsupported(unsupported);
        }

        string type = call.Body.Text("schemaType") is { Length: > 0 } given ? given : "AVRO";
        if (!StoredSchema.Types.Contains(type)) { throw Invalid("The schemaType must be AVRO, PROTOBUF or JSON."); }
        if (call.Body.List("references").Skip(Schema.MaxReferences).Any())
        {
            throw Invalid($"A schema may have {Schema.MaxReferences} references.");
        }

        bool acceptsDeleted = isLookup && call.Flag("deleted");
        var sent = new StoredSchema(
            Fingerprint: default, type, call.Body.Text("schema") ?? throw Invalid("The field 'schema' is missing."),
            [.. call.Body.List("references").Select(one => Resolve(call, one, acceptsDeleted)).Distinct()]);
        var loader = new SchemaLoader(call);
        Schema parsed = await loader.ParseAsync(sent).ConfigureAwait(false);
        var settings = SubjectSettings.Effective(call.View, call.Subject);
        bool normalizes = call.Flag("normalize") || settings.Normalizes == true;
        StoredSchema stored = await call.ComputeAsync(() => normalizes
            ? sent with
            {
                Text = parsed.Normalized,
                References = [.. sent.References.OrderBy(static one => one.Name, StringComparer.Ordinal)],
            }
            : sent with { Text = parsed.Canonical }).ConfigureAwait(false);
        loader.CheckSize(stored.Text, stored.Text.Length - sent.Text.Length);
        UInt128 fingerprint = Fingerprints.Of(SHA256.HashData(stored.Encode()));
        var result = new SentSchema(stored with { Fingerprint = fingerprint }, parsed, loader.Bytes);

        // The producers of an imported schema go on registering it, with its flaws.
        if (isLookup || SchemaQueries.IdOf(call.View, fingerprint) is not null) { return result; }
        if (settings.Mode != SubjectSettings.Import)
        {
            await loader.ComputeAsync(parsed.Validate).ConfigureAwait(false);
        }

        loader.CheckComplexity();
        return result;
    }

    private static StoredReference Resolve(RegistryCall call, RequestFields reference, bool acceptsDeleted)
    {
        if ((reference.Text("name"), reference.Text("subject"), reference.Number("version"))
            is not ({ Length: <= SubjectNames.MaxLength } name, { } subject, { } number))
        {
            throw Invalid(
                $"A reference needs a subject, a version and a name of up to {SubjectNames.MaxLength} characters.");
        }

        call.Demand(subject = RegistryCall.SubjectOf(subject));
        SubjectVersion? found = number == SubjectVersion.Latest
            ? SchemaQueries.Versions(call.View, subject).LastOrDefault(static one => !one.IsDeleted)
            : SchemaQueries.FindVersion(call.View, subject, number);
        return found is not null && (acceptsDeleted || !found.IsDeleted)
            ? new(name, subject, found.Number, found.Fingerprint)
            : throw Invalid($"The reference '{name}' names version {number} of '{subject}', which does not exist.");
    }

    private static RegistryException Invalid(string message) => new(RegistryError.InvalidSchema, message);
}
