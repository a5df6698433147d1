using System.Text;
using System.Text.Json.Nodes;
using Quorate.Doors.Seeding;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Seeding;

/// <summary>Translates the schemas of a seed file into requests of the schema registry.</summary>
/// <param name="seed">Gets the steps.</param>
internal sealed class SchemaSeed(KeyspaceSeed seed)
{
    private readonly Dictionary<string, Version> _latest = new(StringComparer.Ordinal);
    private SeedStep? _last;

    public void Read(SeedNode section)
    {
        if (section["compatibility"] is { } level) { AddLevel(level, subject: ""); }
        seed.Each(section.List("schemas"), AddVersion);
    }

    // Returns null if the registry has no such subject, schema or setting.
    private static async Task<JsonNode?> FindAsync(SeedLink link, HttpMethod method, string path, JsonNode? body = null)
    {
        SeedReply reply = await SendAsync(link, method, path, body).ConfigureAwait(false);
        return reply.Status == 404 ? null : reply.Json;
    }

    private static Task<SeedReply> SendAsync(SeedLink link, HttpMethod method, string path, JsonNode? body) =>
        link.SendAsync(SeedLink.Request(
            method, path,
            body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json")));

    // A reference needs the number that its version has in this cluster.
    private static async Task<JsonObject?> RequestOfAsync(SeedLink link, Version version)
    {
        JsonArray references = [];
        foreach ((string name, Version other) in version.References)
        {
            if (await LookUpAsync(link, other).ConfigureAwait(false) is not { } found) { return null; }
            JsonNode reference = new JsonObject
            {
                ["name"] = name,
                ["subject"] = other.Subject,
                ["version"] = (int)found["version"]!,
            };
            references.Add(reference);
        }

        string type = $"{version.Schema.Type}".ToUpperInvariant();
        return new() { ["schema"] = version.Text, ["schemaType"] = type, ["references"] = references };
    }

    private static async Task<JsonNode?> LookUpAsync(SeedLink link, Version version) =>
        await RequestOfAsync(link, version).ConfigureAwait(false) is { } request
            ? await FindAsync(link, HttpMethod.Post, version.Path, request).ConfigureAwait(false)
            : null;

    private void AddLevel(SeedNode level, string subject)
    {
        string path = $"/config/{Uri.EscapeDataString(subject)}";
        _last = seed.Add(new(level, "compatibility level", $"of {(subject.Length > 0 ? subject : "the registry")}")
        {
            After = _last,
            Settings = level.Text,
            Inspect = async link => await FindAsync(link, HttpMethod.Get, path).ConfigureAwait(false) is { } found
                ? SeedState.Same.Compare("it", $"{found["compatibilityLevel"]}", level.Text)
                : SeedState.Missing,
            Create = SetAsync,
            Update = SetAsync,
        });

        async Task SetAsync(SeedLink link) =>
            (await SendAsync(link, HttpMethod.Put, path, new JsonObject { ["compatibility"] = level.Text })
                .ConfigureAwait(false)).Check();
    }

    // The steps run one after another, so that each new cluster gives the schemas the same ids.
    private void AddVersion(SeedNode entry)
    {
        string subject = entry["subject"]!.Text is [_, ..] given ? given : throw entry.Error("the subject is empty");
        string text = (entry["schema"], entry["file"]) switch
        {
            ({ } inline, null) => inline.ToText(),
            (null, { } file) => seed.Source.LoadText(file).Text,
            _ => throw entry.Error("a schema needs either 'schema' or 'file'"),
        };
        (string Name, Version Target)[] references =
        [
            .. entry.List("references").Select(one => (one.Name, _latest.GetValueOrDefault(one["subject"]!.Text)
                ?? throw one.Error($"no valid schema above has the subject '{one["subject"]!.Text}'"))),
        ];
        int number = (_latest.GetValueOrDefault(subject)?.Number ?? 0) + 1;
        var version = new Version(subject, number, text, Parse(), references);
        if (entry["compatibility"] is { } level) { AddLevel(level, subject); }
        _latest[subject] = version;
        _last = seed.Add(new(entry, "schema", number == 1 ? subject : $"{number} of {subject}")
        {
            After = _last,
            Settings = text,
            Inspect = async link => SeedState.Of(await LookUpAsync(link, version).ConfigureAwait(false) is not null),
            Create = async link =>
            {
                JsonObject request = await RequestOfAsync(link, version).ConfigureAwait(false)
                    ?? throw new SeedException("a schema that it refers to has been deleted");
                (await SendAsync(link, HttpMethod.Post, $"{version.Path}/versions", request).ConfigureAwait(false))
                    .Check();
            },
        });

        Schema Parse()
        {
            SchemaType type = entry["type"] is { } named ? Enum.Parse<SchemaType>(named.Text, ignoreCase: true)
                : entry["file"]?.Text.EndsWith(".proto", StringComparison.OrdinalIgnoreCase) == true
                    ? SchemaType.Protobuf
                : SchemaType.Avro;
            try
            {
                return Schema.Parse(
                    type, text, [.. references.Select(static one => new SchemaReference(one.Name, one.Target.Schema))])
                    .Validate();
            }
            catch (SchemaException e)
            {
                throw entry.Error($"this is no valid {type} schema: {e.Message}");
            }
        }
    }

    private sealed record Version(
        string Subject, int Number, string Text, Schema Schema, (string Name, Version Target)[] References)
    {
        public string Path => $"/subjects/{Uri.EscapeDataString(Subject)}";
    }
}
