using System.Text;
using Quorate.Redis.Machine;
using Quorate.Tests.House;
using Xunit;

namespace Quorate.Tests.Redis;

public sealed class CommandDocumentTests
{
    /// <summary>All that a client can send. COMMAND has subcommands and is also a command by itself.</summary>
    internal static IEnumerable<CommandSpec> Commands =>
        CommandTable.WithSubcommands.Where(static spec => spec.Subcommands.Count == 0 || spec.Takes(1));

    // To bring the page up to date, run this with QUORATE_WRITE_DOCS=1.
    [Fact]
    public void The_page_of_commands_is_that_of_the_door()
    {
        string page = Path.Combine(Repository.Root, "docs", "protocols", "redis-reference.md");
        string text = File.ReadAllText(page);
        int begin = text.IndexOf("\n| group", StringComparison.Ordinal);
        string expected = (begin < 0 ? text.TrimEnd('\n') + "\n" : text[..begin]) + "\n" + Table();
        if (Environment.GetEnvironmentVariable("QUORATE_WRITE_DOCS") == "1") { File.WriteAllText(page, expected); }
        Assert.Equal(expected, File.ReadAllText(page));
    }

    // They are known, so that clients get Redis' words for it.
    internal static bool IsRefused(CommandSpec spec) =>
        spec.Name is "cluster|reset" or "replicaof" or "failover" or "shutdown";

    private static string Table()
    {
        var table = new StringBuilder("| group | commands |\n| --- | --- |\n");
        foreach (IGrouping<string, CommandSpec> group in Commands.Where(static spec => !IsRefused(spec))
            .GroupBy(static spec => spec.Group).OrderBy(static group => group.Key, StringComparer.Ordinal))
        {
            table.Append("| ").Append(group.Key).Append(" | ")
                .AppendJoin(", ", group.Select(static spec => $"`{spec.Name.Replace('|', ' ').ToUpperInvariant()}`")).Append(" |\n");
        }

        return table.ToString();
    }
}
