using System.Text.Json.Nodes;
using Quorate.Cli;
using static Quorate.Kafka.Verbs.Migrate.RegistryContents;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>Copies a schema registry through Confluent's API, with its ids, versions and settings.</summary>
internal sealed class RegistryCopy(RegistryLink source, RegistryLink destination, Action<string> log)
{
    private static readonly string[] Settings = ["compatibilityLevel", "normalize", "validateNewSchemas"];

    private readonly HashSet<string> _importing = [];
    private readonly HashSet<string> _logged = [];
    private readonly HashSet<VersionName> _verified = [];

    /// <summary>The number of versions in the source at the last copy.</summary>
    public int Count { get; private set; }

    /// <summary>What the last copy could not make equal.</summary>
    public List<string> Differences { get; } = [];

    /// <summary>The ids that the source listed at the last copy.</summary>
    public HashSet<int> Ids { get; private set; } = [];

    /// <summary>Fails if the destination is the source's registry, which must stay unchanged.</summary>
    public async Task CheckAsync(string? sourceCluster, CancellationToken stop)
    {
        string cluster = await destination.ClusterIdAsync(stop) ?? throw new CliException(
            ExitCode.Precondition, $"{destination.Option} must be Quorate's registry, with all members upgraded.");
        if (cluster == sourceCluster)
        {
            throw new CliException(ExitCode.Usage, $"{destination.Option} names the registry of --from.");
        }

        _ = await source.GetAsync("config", stop) ?? throw source.NoRegistry();
        string? other = null;
        try { other = await source.ClusterIdAsync(stop); }
        catch (CliException)
        {
            // Only Quorate can be both sides, and it answers every user.
        }

        if (cluster == other)
        {
            throw new CliException(ExitCode.Usage, $"{source.Option} and {destination.Option} name the same registry.");
        }
    }

    /// <summary>True if the source has a schema with this id.</summary>
    public Task<bool> SourceHasAsync(int id, CancellationToken stop) => source.HasSchemaAsync(id, stop);

    /// <summary>Copies what the destination lacks.</summary>
    public async Task CopyAsync(CancellationToken stop)
    {
        RegistryContents wanted = await ReadAsync(source, stop), present = await ReadAsync(destination, stop);
        Differences.Clear();
        (Count, Ids) = (wanted.Versions.Count, [.. wanted.Versions.Values.Select(static one => one.Id)]);
        await DemandNoConflictAsync(wanted, present, stop);
        List<RegistryVersion> ordered = wanted.InOrder();
        HashSet<VersionName> live =
            [.. present.Versions.Values.Where(static one => !one.IsDeleted).Select(static one => one.Name)];
        foreach (RegistryVersion version in ordered)
        {
            NoteUnsupported($"{version.Name}", version.Fields, ["metadata", "ruleSet"]);
            if (live.Contains(version.Name) || (version.IsDeleted && present.Versions.ContainsKey(version.Name)))
            {
                continue;
            }

            await TryAsync($"{version.Name}", async () =>
            {
                await BeginImportAsync(version.Name.Subject, stop);
                await RegisterAsync(wanted, version, stop);
                live.Add(version.Name);
            });
        }

        // A version can be deleted only after those that refer to it.
        foreach (RegistryVersion version in ordered.Where(one => one.IsDeleted && live.Contains(one.Name)).Reverse())
        {
            await TryAsync(
                $"{version.Name}", () => destination.SendAsync(HttpMethod.Delete, version.Name.Path, null, stop));
        }

        foreach ((string subject, JsonObject? config) in wanted.Configs)
        {
            string place = subject.Length == 0 ? "the default settings" : $"the settings of subject {subject}";
            NoteUnsupported(place, config, config?.Select(static one => one.Key).Except(Settings) ?? []);
            JsonObject? old = present.Configs.GetValueOrDefault(subject);
            await TryAsync(place, () => ConfigureAsync(subject, config, old, stop));
        }

        _importing.Clear();
        Differences.AddRange(live
            .Where(name => wanted.Configs.ContainsKey(name.Subject) && !wanted.Versions.ContainsKey(name))
            .Select(static name => $"{name}: only the destination has it."));
        Differences.ForEach(LogOnce);
    }

    private static JsonObject Select(JsonObject? fields, IEnumerable<string> names) =>
        new(names.Where(name => fields?[name] is not null)
            .Select(name => KeyValuePair.Create(name, fields![name]?.DeepClone())));

    private static bool IsSet(JsonNode? value) => value switch
    {
        JsonObject fields => fields.Any(static one => IsSet(one.Value)),
        JsonArray items => items.Count > 0,
        _ => $"{value}" is not ("" or "false"),
    };

    private static CliException Conflict(RegistryVersion version) => new(
        ExitCode.Precondition,
        TerminalText.Clean($"{version.Name} with the id {version.Id} conflicts with a schema in the destination, ")
        + "so its records would be misread. Migrate into a keyspace without other schemas.");

    // The registration of an existing version changes nothing, and fails if that has another schema.
    private async Task DemandNoConflictAsync(RegistryContents wanted, RegistryContents present, CancellationToken stop)
    {
        foreach (RegistryVersion version in wanted.Versions.Values)
        {
            if (!present.Versions.TryGetValue(version.Name, out RegistryVersion? copy)) { continue; }
            if (copy.Id != version.Id) { throw Conflict(version); }
            if (copy.IsDeleted || version.References.Any(static one => one.Number < 0) || !_verified.Add(version.Name))
            {
                continue;
            }

            try { await RegisterAsync(wanted, version, stop); }
            catch (RegistryRefusedException) { throw Conflict(version); }
        }
    }

    private async Task RegisterAsync(RegistryContents wanted, RegistryVersion version, CancellationToken stop)
    {
        JsonObject body = Select(version.Fields, ["schema", "schemaType", "references"]);
        (body["id"], body["version"]) = (version.Id, version.Name.Number);
        JsonArray references = body["references"]?.AsArray() ?? [];
        foreach ((JsonNode? reference, VersionName name) in references.Zip(version.References))
        {
            reference?["version"] = wanted.Find(name)?.Name.Number ?? name.Number;
        }

        string path = $"{PathOf("subjects", version.Name.Subject)}/versions";
        _ = await destination.SendAsync(HttpMethod.Post, path, body, stop) ?? throw destination.NoRegistry();
        _verified.Add(version.Name);
    }

    private async Task BeginImportAsync(string subject, CancellationToken stop)
    {
        if (_importing.Contains(subject)) { return; }
        if (subject.StartsWith(':')) { throw new RegistryRefusedException("Quorate has no contexts."); }
        JsonNode? mode = await destination.GetAsync($"{PathOf("mode", subject)}?defaultToGlobal=true", stop);
        if ($"{mode?["mode"]}".StartsWith("READONLY", StringComparison.Ordinal))
        {
            throw new CliException(
                ExitCode.Precondition, $"{destination.Option} is read-only. Set its mode to READWRITE first.");
        }

        await destination.SendAsync(HttpMethod.Put, PathOf("mode", subject), new() { ["mode"] = "IMPORT" }, stop);
        _importing.Add(subject);
    }

    private async Task ConfigureAsync(string subject, JsonObject? wanted, JsonObject? present, CancellationToken stop)
    {
        if (subject.StartsWith(':')) { return; }

        // An interrupted run may have left the mode too.
        (string path, string mode) = (PathOf("config", subject), PathOf("mode", subject));
        if (subject.Length > 0 && $"{(await destination.GetAsync(mode, stop))?["mode"]}" == "IMPORT")
        {
            await destination.SendAsync(HttpMethod.Delete, mode, null, stop);
        }

        JsonObject settings = Select(wanted, Settings);
        if (JsonNode.DeepEquals(settings, Select(present, Settings))) { return; }
        if (present is not null) { await destination.SendAsync(HttpMethod.Delete, path, null, stop); }
        if (settings.Count > 0) { await destination.SendAsync(HttpMethod.Put, path, settings, stop); }
    }

    // Rules can encrypt fields, so the destination is not equal without them.
    private void NoteUnsupported(string place, JsonObject? fields, IEnumerable<string> names)
    {
        foreach (string name in names.Where(name => IsSet(fields?[name])))
        {
            string text = $"{place}: '{name}' is not copied, because Quorate does not support it.";
            if (name.EndsWith("ruleSet", StringComparison.OrdinalIgnoreCase)) { Differences.Add(text); }
            else { LogOnce(text); }
        }
    }

    private async Task TryAsync(string place, Func<Task> change)
    {
        try { await change(); }
        catch (RegistryRefusedException e) { Differences.Add($"{place}: the destination refused it. {e.Message}"); }
    }

    private void LogOnce(string text)
    {
        if (_logged.Add(text)) { log(text); }
    }
}
