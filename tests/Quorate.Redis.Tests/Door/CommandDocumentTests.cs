using System.Text;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Xunit;
using static Quorate.Fixtures.ClientCommands;

namespace Quorate.Redis.Tests.Door;

public sealed class CommandDocumentTests
{
    private const string NotInScript = "-ERR This Redis command is not allowed from script";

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

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Scripts_are_refused_only_what_the_flags_or_the_manual_say()
    {
        RespClient client = new DoorCluster().Connect(0);
        var withReason = new List<string>();
        foreach (CommandSpec spec in Commands)
        {
            string[] words = [.. spec.Name.Split('|'), .. Enumerable.Repeat("1", 20)];
            string arguments = string.Join("','", words[..Math.Abs(spec.Arity)]);
            string reply = await client.Do($"EVAL return(redis.pcall('{arguments}')) 1 1");
            bool isNoScript = (spec.Flags & CommandFlags.NoScript) != 0;
            Assert.Equal((spec.Name, isNoScript), (spec.Name, reply == NotInScript));
            if (reply.StartsWith(NotInScript + ": ", StringComparison.Ordinal)) { withReason.Add(Shown(spec)); }
        }

        string page = Path.Combine(Repository.Root, "docs", "protocols", "redis-differences.md");
        IEnumerable<string> listed = File.ReadLines(page)
            .SkipWhile(static line => !line.StartsWith("| refused commands", StringComparison.Ordinal)).Skip(2)
            .TakeWhile(static line => line.Length > 0).SelectMany(static row => row.Split('|')[1].Trim().Split(", "));
        Assert.Equal(listed.Order(StringComparer.Ordinal), withReason.Order(StringComparer.Ordinal));
    }

    private static string Shown(CommandSpec spec) => $"`{spec.Name.Replace('|', ' ').ToUpperInvariant()}`";

    private static string Table()
    {
        var table = new StringBuilder("| group | commands |\n| --- | --- |\n");
        foreach (IGrouping<string, CommandSpec> group in Commands.Where(static spec => !IsRefused(spec))
            .GroupBy(static spec => spec.Group).OrderBy(static group => group.Key, StringComparer.Ordinal))
        {
            table.Append("| ").Append(group.Key).Append(" | ")
                .AppendJoin(", ", group.Select(Shown)).Append(" |\n");
        }

        return table.ToString();
    }
}
