using System.Text.Json.Nodes;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>The subject and the number of a version.</summary>
internal readonly record struct VersionName(string Subject, int Number)
{
    /// <summary>Its path in the API.</summary>
    public string Path => $"{RegistryContents.PathOf("subjects", Subject)}/versions/{Number}";

    /// <inheritdoc/>
    public override string ToString() => $"subject {Subject}, version {Number}";
}

/// <summary>One version as a registry describes it.</summary>
internal sealed record RegistryVersion(VersionName Name, int Id, bool IsDeleted, JsonObject Fields)
{
    /// <summary>The versions that it refers to. The number -1 stands for the latest.</summary>
    public VersionName[] References { get; } =
    [
        .. (Fields["references"]?.AsArray() ?? [])
            .Select(static one => new VersionName(Unqualified($"{one?["subject"]}"), (int?)one?["version"] ?? -1)),
    ];

    /// <summary>Removes the prefix of the default context.</summary>
    public static string Unqualified(string subject) => subject is [':', '.', ':', .. var rest] ? rest : subject;
}

/// <summary>All versions and settings of a registry, including the soft-deleted versions.</summary>
internal sealed class RegistryContents
{
    // A registry may limit its lists, but not to fewer entries than this.
    private const int MinPage = 1000;

    /// <summary>The versions.</summary>
    public Dictionary<VersionName, RegistryVersion> Versions { get; } = [];

    /// <summary>The configuration of each subject, or null if it has none. The empty name has the defaults.</summary>
    public Dictionary<string, JsonObject?> Configs { get; } = [];

    /// <summary>Returns the path of a subject, or of its configuration or mode.</summary>
    public static string PathOf(string root, string subject) => subject switch
    {
        "" => root,
        "." or ".." => $"{root}/{subject.Replace(".", "%2E", StringComparison.Ordinal)}",
        _ => $"{root}/{Uri.EscapeDataString(subject)}",
    };

    /// <summary>Reads a registry.</summary>
    public static async Task<RegistryContents> ReadAsync(RegistryLink link, CancellationToken stop)
    {
        var contents = new RegistryContents();
        try
        {
            contents.Configs[""] = (await link.GetAsync("config", stop))?.AsObject();
            foreach (string subject in await ListAsync<string>(link, "subjects?deleted=true", stop))
            {
                await contents.ReadSubjectAsync(link, RegistryVersion.Unqualified(subject), stop);
            }
        }
        catch (Exception e) when (e is InvalidOperationException or FormatException)
        {
            throw link.NoRegistry();
        }

        return contents.Configs[""] is null ? throw link.NoRegistry() : contents;
    }

    /// <summary>Lists the versions so that each comes after those that it refers to.</summary>
    public List<RegistryVersion> InOrder()
    {
        List<RegistryVersion> ordered = [];
        HashSet<VersionName> seen = [];
        Stack<(RegistryVersion Version, bool IsReady)> pending =
            new(Versions.Values.OrderByDescending(static one => one.Id).Select(static one => (one, false)));
        while (pending.TryPop(out (RegistryVersion Version, bool IsReady) next))
        {
            if (next.IsReady) { ordered.Add(next.Version); }
            if (!seen.Add(next.Version.Name)) { continue; }
            pending.Push((next.Version, true));
            foreach (RegistryVersion other in next.Version.References.Select(Find).OfType<RegistryVersion>())
            {
                pending.Push((other, false));
            }
        }

        return ordered;
    }

    /// <summary>Returns the version that a reference names, or null.</summary>
    public RegistryVersion? Find(VersionName name) => name.Number > 0
        ? Versions.GetValueOrDefault(name)
        : Versions.Values.Where(one => one.Name.Subject == name.Subject)
            .MaxBy(static one => (!one.IsDeleted, one.Name.Number));

    // A registry that ignores the offset repeats its list.
    private static async Task<HashSet<T>> ListAsync<T>(RegistryLink link, string path, CancellationToken stop)
    {
        HashSet<T> all = [];
        while (true)
        {
            int before = all.Count;
            JsonArray page = (await link.GetAsync($"{path}&offset={before}", stop))?.AsArray() ?? [];
            all.UnionWith(page.GetValues<T>());
            if (page.Count < MinPage || all.Count == before) { return all; }
        }
    }

    private async Task ReadSubjectAsync(RegistryLink link, string subject, CancellationToken stop)
    {
        Configs[subject] = (await link.GetAsync(PathOf("config", subject), stop))?.AsObject();
        string path = $"{PathOf("subjects", subject)}/versions";

        // In this order, a version that is registered meanwhile is not taken for a deleted one.
        HashSet<int> all = await ListAsync<int>(link, $"{path}?deleted=true", stop);
        HashSet<int> live = await ListAsync<int>(link, $"{path}?deleted=false", stop);
        foreach (VersionName name in all.Select(number => new VersionName(subject, number)))
        {
            if ((await link.GetAsync($"{name.Path}?deleted=true", stop))?.AsObject() is not { } fields) { continue; }
            int id = (int?)fields["id"] ?? throw link.NoRegistry();
            Versions[name] = new(name, id, !live.Contains(name.Number), fields);
        }
    }
}
