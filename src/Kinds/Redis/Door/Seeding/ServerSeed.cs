using Quorate.Doors.Seeding;
using Quorate.Redis.Machine;
using static Quorate.Redis.Door.SeedCommands;

namespace Quorate.Redis.Door;

/// <summary>Reads the Redis settings and function libraries of a seed file.</summary>
internal static class ServerSeed
{
    public static void Read(SeedNode section, KeyspaceSeed seed)
    {
        if (section["keyspaceEvents"] is { } events) { seed.Add(Events(events)); }
        seed.Each(section.List("functions"), entry => seed.Add(Library(entry, seed.Source)));
    }

    private static SeedStep Events(SeedNode value)
    {
        const string Name = Settings.KeyspaceEvents;
        if (!value.Text.All("AKEg$lshzxetdnm".Contains)) { throw value.Error($"use the letters of {Name}, as in KEA"); }
        return new(value, "setting", Name)
        {
            Settings = value.Text,
            Inspect = async link => SeedState.Same.Compare(
                "it", Normal((await AskAsync(link, 0, "CONFIG", "GET", Name).ConfigureAwait(false))[1]!),
                Normal(value.Text)),
            Create = SetAsync,
            Update = SetAsync,
        };

        Task SetAsync(SeedLink link) => AskAsync(link, 0, "CONFIG", "SET", Name, value.Text);

        static string Normal(string letters) =>
            string.Concat(letters.Replace("A", "g$lshzxetd", StringComparison.Ordinal).Distinct().Order());
    }

    private static SeedStep Library(SeedNode entry, ISeedSource source)
    {
        string code = entry.Text.StartsWith("#!", StringComparison.Ordinal) ? entry.Text : source.LoadText(entry).Text;
        string name = code.Split('\n', 2)[0].Split([' ', '\t', '\r'])
            .FirstOrDefault(static word => word.StartsWith("name=", StringComparison.Ordinal))?["name=".Length..]
            ?? throw entry.Error("a library begins with the line '#!lua name=NAME'");
        string[] list = ["FUNCTION", "LIST", "LIBRARYNAME", name, "WITHCODE"];
        return new(entry, "function library", name)
        {
            Settings = code,
            Inspect = async link => await AskAsync(link, 0, list).ConfigureAwait(false) switch
            {
                [] => SeedState.Missing,
                var found => found.Contains(code) ? SeedState.Same : new(true, "it has other code"),
            },
            Create = LoadAsync,
            Update = LoadAsync,
        };

        Task LoadAsync(SeedLink link) => AskAsync(link, 0, "FUNCTION", "LOAD", "REPLACE", code);
    }
}
