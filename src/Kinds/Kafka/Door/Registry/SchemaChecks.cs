using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Registry;

/// <summary>The calls that compare the schema of a request with the versions of a subject.</summary>
internal static class SchemaChecks
{
    // An attempt fails only because another change of the subject has succeeded.
    private const int MaxAttempts = 100;

    public static async ValueTask RegisterAsync(RegistryCall call)
    {
        for (int attempt = 1; !await TryRegisterAsync(call).ConfigureAwait(false); attempt++)
        {
            if (attempt == MaxAttempts) { throw RegistryException.Unavailable(); }
            await call.RefreshAsync().ConfigureAwait(false);
        }
    }

    public static async ValueTask LookUpAsync(RegistryCall call)
    {
        List<SubjectVersion> versions = SchemaReads.VersionsOf(call);
        SentSchema sent = await SentSchema.ReadAsync(call, isLookup: true).ConfigureAwait(false);
        var search = new SchemaSearch(call, sent, isLookup: true);
        SubjectVersion found = await search.FindAsync(versions).ConfigureAwait(false) ?? throw new RegistryException(
            RegistryError.SchemaNotFound,
            search.Misnumbered is not { } near ? "Schema not found"
            : $"Schema not found. Version {near.Number} numbers its nested messages differently, so consumers would "
                + "read one as another. Register the schema as this client sends it, or declare the nested messages "
                + "before the maps and groups.");
        await OldNumbering.LearnAsync(call, sent, found).ConfigureAwait(false);
        await SchemaReads.ReplyAsync(call, found.Id, found).ConfigureAwait(false);
    }

    public static async ValueTask CheckAsync(RegistryCall call)
    {
        call.Demand(call.Subject);
        var settings = SubjectSettings.Effective(call.View, call.Subject);
        IEnumerable<SubjectVersion> versions = SchemaQueries.Versions(call.View, call.Subject);
        SubjectVersion[] compared = call.Version switch
        {
            0 => [.. settings.Compared(versions)],
            SubjectVersion.Latest => [.. settings.Compared(versions).Take(1)],
            _ => [SchemaReads.VersionOf(call)],
        };
        SentSchema sent = await SentSchema.ReadAsync(call).ConfigureAwait(false);
        await sent.ValidateAsync().ConfigureAwait(false);
        List<string> problems = await ProblemsAsync(call, sent, settings, compared).ConfigureAwait(false);
        call.Json.WriteStartObject();
        call.Json.WriteBoolean("is_compatible", problems.Count == 0);
        if (call.Flag("verbose"))
        {
            call.Json.WriteStartArray("messages");
            problems.ForEach(call.Json.WriteStringValue);
            call.Json.WriteEndArray();
        }

        call.Json.WriteEndObject();
    }

    private static async ValueTask<bool> TryRegisterAsync(RegistryCall call)
    {
        call.Demand(call.Subject, AclOperation.Write);
        SentSchema sent = await SentSchema.ReadAsync(call).ConfigureAwait(false);
        var settings = SubjectSettings.Effective(call.View, call.Subject);

        // Outside an import, clients send 0 for no id.
        int? id = call.Body.Number("id");
        if (id < (settings.Mode == SubjectSettings.Import && sent.HasOutline ? 0 : 1)) { id = null; }
        var command = new RegisterSchema(call.Subject, sent.Stored, id, Math.Max(0, call.Body.Number("version") ?? 0));
        List<SubjectVersion> versions = [.. SchemaQueries.Versions(call.View, call.Subject)];
        List<SubjectVersion> wanted = versions.FindAll(command.Accepts);
        var search = new SchemaSearch(call, sent, isLookup: false);
        if (await search.FindAsync(wanted).ConfigureAwait(false) is { } known)
        {
            await OldNumbering.LearnAsync(call, sent, known).ConfigureAwait(false);
            return Reply(known.Id, known.Number, known.Fingerprint);
        }

        await sent.ValidateAsync().ConfigureAwait(false);
        if (sent.HasOutline) { command = command with { Outline = await sent.OutlineAsync().ConfigureAwait(false) }; }
        if (settings.Mode == SubjectSettings.ReadWrite)
        {
            SubjectVersion[] compared = [.. settings.Compared(versions)];
            if (await ProblemsAsync(call, sent, settings, compared).ConfigureAwait(false) is [_, ..] problems)
            {
                throw new RegistryException(
                    RegistryError.Incompatible,
                    $"Schema being registered is incompatible with an earlier schema for subject \"{call.Subject}\" "
                    + $"at the level {settings.Level}. {string.Join(' ', problems)}");
            }

            command = command with { CheckedLevel = settings.Level, CheckedIds = [.. compared.Select(one => one.Id)] };
        }

        // If the new version gets an id from release 5, the next attempt finds it and records the numbering.
        bool repeats = SchemaQueries.IdOf(call.View, sent.Stored.Fingerprint) is { } old
            && OldNumbering.MayLearn(call, sent, old);
        RegistryReply reply = await call.ProposeAsync(command.Write).ConfigureAwait(false);
        return reply.Error != RegistryError.Stale && !repeats
            && Reply(reply.Numbers[0], reply.Numbers[1], sent.Stored.Fingerprint);

        bool Reply(int id, int version, UInt128 fingerprint)
        {
            call.Details.AddRange(new("id", id), new("version", version));
            call.Json.WriteStartObject();
            call.Json.WriteNumber("id", id);
            if (call.Head.Header("confluent-accept-unknown-properties") is not null)
            {
                call.Json.WriteNumber("version", version);
                call.Json.WriteString("guid", new Guid(Fingerprints.BytesOf(fingerprint)));
            }

            call.Json.WriteEndObject();
            return true;
        }
    }

    // Returns the problems with the newest version that has any.
    private static async ValueTask<List<string>> ProblemsAsync(
        RegistryCall call, SentSchema sent, SubjectSettings settings, SubjectVersion[] compared)
    {
        foreach (SubjectVersion version in compared.Where(one => one.Fingerprint != sent.Stored.Fingerprint))
        {
            var loader = new SchemaLoader(call, sent.Bytes);
            Schema old = await loader.LoadAsync(version.Id).ConfigureAwait(false);
            List<string> problems = await loader.ComputeAsync<List<string>>(memory =>
            [
                .. (settings.ChecksBackward ? sent.Parsed.ProblemsReading(old, memory) : [])
                    .Select(problem => $"The new schema cannot read version {version.Number}: {problem}"),
                .. (settings.ChecksForward ? old.ProblemsReading(sent.Parsed, memory) : [])
                    .Select(problem => $"Version {version.Number} cannot read the new schema: {problem}"),
            ]).ConfigureAwait(false);
            if (problems.Count > 0) { return problems; }
        }

        return [];
    }
}
