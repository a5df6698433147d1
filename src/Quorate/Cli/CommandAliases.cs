using System.CommandLine;

namespace Quorate.Cli;

/// <summary>Other names under which commands work. The help shows none of them.</summary>
internal static class CommandAliases
{
    private static readonly (string Command, string Alias)[] All =
    [
        // Released names, which must keep working.
        ("backup schedule delete", "clear"),
        ("backup schedule describe", "show"),
        ("cert member", "node"),
        ("kv delete", "del"),
        ("queue vhost create", "add"),
        ("role create", "add"),
        ("role describe", "get"),
        ("shard describe", "show"),
        ("user create", "add"),
        ("user describe", "get"),

        // Members and sites join and leave something that exists, so the field says add and remove.
        ("member add", "create"),
        ("member remove", "delete"),
        ("site add", "create"),
        ("site remove", "delete"),
    ];

    /// <summary>Gives the commands their aliases.</summary>
    public static void AddTo(Command root)
    {
        foreach ((string path, string alias) in All)
        {
            CommandPath.Of(root, path.Split(' ')).Command.Aliases.Add(alias);
        }
    }
}
