using System.CommandLine;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>The names, flags and words that all commands share, including future ones.</summary>
public sealed partial class CommandConventionTests
{
    private static readonly (string Path, Command Command)[] All = [.. Below(CommandLine.Create(), "")];

    [Fact]
    public async Task The_help_lists_each_command_under_a_heading()
    {
        var root = (GroupedCommands)CommandLine.Create();
        Assert.Empty(root.Subcommands.Where(one => root.HeadingOf(one) is null).Select(static one => one.Name));
        string help = await HelpAsync("--help");
        Assert.Matches(@"\nRun Quorate:\n  dev  .*(\n  .*)+\n\nWork with data:\n  kv  ", help);
        Assert.All(root.Subcommands, one =>
            Assert.Equal(!one.Hidden, help.Contains($"\n  {one.Name}  ", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task The_help_lists_access_keys_only_under_user()
    {
        Assert.Equal(
            ["dynamodb key", "s3 key", "sqs", "sqs key"],
            All.Where(static one => one.Command.Hidden).Select(static one => one.Path).Order(StringComparer.Ordinal));
        Assert.Contains("\n  key  ", await HelpAsync("user --help"), StringComparison.Ordinal);
        Assert.DoesNotContain("\n  key  ", await HelpAsync("s3 --help"), StringComparison.Ordinal);
    }

    [Fact]
    public void Commands_say_create_delete_list_and_describe()
    {
        string[] others = ["add", "new", "make", "remove", "del", "rm", "drop", "clear", "ls", "show", "info", "get"];
        (string Path, Command Command)[] found = [.. All.Where(one => others.Contains(one.Command.Name))];
        Assert.Equal(
            ["bench get", "kv get", "member add", "member remove", "site add", "site remove"],
            found.Select(static one => one.Path).Order(StringComparer.Ordinal));
        Assert.All(
            found.Select(static one => one.Command).Where(static one => one.Name != "get"),
            static one => Assert.Contains(one.Name == "add" ? "create" : "delete", one.Aliases));
    }

    [Fact]
    public void Every_confirmation_is_yes_and_never_overrides_a_safety_check()
    {
        (string Path, Option Option)[] options =
            [.. All.SelectMany(static one => one.Command.Options, static (one, option) => (one.Path, option))];
        string[] others = ["--confirm", "--execute", "--apply", "--sure", "--really", "--assume-yes", "--no-prompt"];
        Assert.Empty(options
            .Where(one => others.Contains(one.Option.Name)
                || (one.Option.Name != "--yes" && Confirms().IsMatch(one.Option.Description ?? "")))
            .Select(static one => $"{one.Path} {one.Option.Name}"));

        // Add a command here only if its --force skips a check. To confirm what the command does anyway, use --yes.
        (string Path, Option Option)[] forces =
            [.. options.Where(static one => one.Option.Name == "--force" || one.Option.Aliases.Contains("--force"))];
        Assert.Equal(
            ["cluster switch", "keyspace delete", "member drain", "transaction settle"],
            forces.Select(static one => one.Path).Order(StringComparer.Ordinal));
        Assert.All(forces, static one => Assert.Equal(("--force", 0), (one.Option.Name, one.Option.Aliases.Count)));
    }

    [Theory]
    [InlineData("kv del a", "kv delete a")]
    [InlineData("user add a", "user create a")]
    [InlineData("user get a", "user describe a")]
    [InlineData("role add a", "role create a")]
    [InlineData("role get a", "role describe a")]
    [InlineData("queue vhost add a", "queue vhost create a")]
    [InlineData("shard show 1", "shard describe 1")]
    [InlineData("backup schedule show", "backup schedule describe")]
    [InlineData("backup schedule clear", "backup schedule delete")]
    [InlineData("cert node a", "cert member a")]
    [InlineData("member delete a", "member remove a")]
    [InlineData("site create a", "site add a")]
    [InlineData("stream reset-offsets a --execute", "stream reset-offsets a --yes")]
    [InlineData("recover --confirm 5c1e07aa", "recover --yes 5c1e07aa")]
    [InlineData("sim --nodes 3", "sim --members 3")]
    [InlineData("keyspace create a --protocol Redis", "keyspace create a --kind redis")]
    public void Another_spelling_means_the_same(string other, string standard)
    {
        Assert.Equal(MeaningOf(standard), MeaningOf(other));

        static string MeaningOf(string line)
        {
            string[] args = line.Split(' ');
            ParseResult parsed = CommandLine.Parse(args);
            Assert.Empty(UsageErrors.Of(parsed, args));
            IEnumerable<string> values = parsed.CommandResult.Command.Options
                .Select(one => $"{one.Name}={parsed.GetResult(one)?.GetValueOrDefault<object>()}");
            return $"{HelpPage.PathOf(parsed.CommandResult)} {string.Join(' ', values)}";
        }
    }

    [Fact]
    public async Task The_help_has_only_standard_words_and_spellings()
    {
        string[] aliases =
        [
            .. All.SelectMany(static one => one.Command.Aliases, static (one, alias) =>
                $"quorate {one.Path[..^one.Command.Name.Length]}{alias} "),
        ];
        var wrong = new List<string>();
        foreach ((string path, Command command) in All)
        {
            string help = Blanks().Replace(await HelpAsync($"{path} --help"), " ");
            IEnumerable<string> flags = command.Options.SelectMany(static one => one.Aliases)
                .Where(static alias => alias is ['-', '-', ..]).Select(static alias => $" {alias} ");
            string prose = OtherSystems().Replace(help, "");
            bool isAboutConsumers = path.StartsWith("stream", StringComparison.Ordinal) || path == "migrate from-kafka";
            wrong.AddRange(aliases.Concat(flags).Where(help.Contains)
                .Concat(WrongWords().Matches(prose).Select(static match => match.Value))
                .Where(word => !isAboutConsumers || !word.StartsWith("group", StringComparison.Ordinal))
                .Select(word => $"{path}: {word}"));
        }

        Assert.True(wrong.Count == 0, $"Say member, console, shard and replica:\n{string.Join('\n', wrong)}");
    }

    [Theory]
    [InlineData("help", "--help")]
    [InlineData("help kv", "kv --help")]
    [InlineData("help kv put", "kv put --help")]
    [InlineData("help kv del", "kv delete --help")]
    [InlineData("help etcd", "etcd --help")]
    public async Task Help_is_a_command_too(string line, string same) =>
        Assert.Equal(await HelpAsync(same), await HelpAsync(line));

    [Theory]
    [InlineData("put a b --ttl 3", "'kv put'")]
    [InlineData("get version", "'kv get'")]
    [InlineData("kv set a b", "put")]
    [InlineData("help kv set", "put")]
    [InlineData("kv gte --help", "get")]
    [InlineData("topic list", "stream")]
    [InlineData("KV", "kv")]
    [InlineData("keyspaces", "keyspace")]
    [InlineData("keyspace rm a", "delete")]
    [InlineData("drain", "'member drain'")]
    [InlineData("dynamo", "dynamodb")]
    [InlineData("kv help", "--help")]
    [InlineData("sql", null)]
    [InlineData("stop", null)]
    [InlineData("login", null)]
    [InlineData("x", null)]
    [InlineData("dynamodb create", null)]
    [InlineData("key create", "'user key'")]
    [InlineData("txn run", "transaction or 'kv txn'")]
    [InlineData("kv delete a --yes", null)]
    [InlineData("keyspace create a --replica 3", "--replicas")]
    public async Task A_suggestion_fits_or_is_left_out(string line, string? expected)
    {
        using var error = new StringWriter();
        Assert.Equal((int)ExitCode.Usage, await CommandLine.RunAsync(line.Split(' '), TextWriter.Null, error));
        Assert.StartsWith("Unknown ", error.ToString(), StringComparison.Ordinal);
        Assert.Equal(expected ?? "", Suggested().Match(error.ToString()).Value);
    }

    private static IEnumerable<(string Path, Command Command)> Below(Command command, string path) => command
        .Subcommands.SelectMany(one => Below(one, $"{path} {one.Name}".TrimStart())).Prepend((path, command));

    private static async Task<string> HelpAsync(string line)
    {
        using var output = new StringWriter();
        string[] args = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal((int)ExitCode.Ok, await CommandLine.RunAsync(args, output, TextWriter.Null));
        return output.ToString().ReplaceLineEndings("\n");
    }

    // "Copy" is wrong only for a replica, which the plural and these phrases reveal.
    [GeneratedRegex(
        @"\b(nodes?|dashboards?|groups?|(a|one|each|full) copy|(?<!command )copies)\b", RegexOptions.IgnoreCase)]
    private static partial Regex WrongWords();

    [GeneratedRegex("consumer groups?|For a Redis Cluster, name one or more of its nodes")]
    private static partial Regex OtherSystems();

    [GeneratedRegex(@"^Confirm\b|without a prompt")]
    private static partial Regex Confirms();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();

    [GeneratedRegex(@"(?<=Did you mean ).*(?=\?)")]
    private static partial Regex Suggested();
}
