using System.CommandLine;
using Quorate.Redis.Verbs;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>How command lines are parsed and their errors explained.</summary>
public sealed class UsageErrorTests
{
    [Theory]
    [InlineData("status --endpoint a", "Unknown option '--endpoint'. Did you mean --endpoints?")]
    [InlineData("--endpoints 2379 kv get a", "--endpoints must follow the command 'get'.")]
    [InlineData("kv -e 2379 get a", "-e must follow the command 'get'.")]
    [InlineData("backup --backup-key-file k export a --to b", "--backup-key-file must follow the command 'export'.")]
    [InlineData(
        "backup --backup-key-file k schedule describe",
        "The command 'describe' does not take --backup-key-file. For a schedule, give it to the members.")]
    [InlineData("backup -e 1 schedule delete -e 1", "--endpoints must follow the command 'delete'.")]
    [InlineData("backup --only team export a --to b", "The command 'export' does not take --only.")]
    [InlineData("backup --every 1h verify a", "The command 'verify' does not take --every.")]
    [InlineData("start --data /x", "Unknown option '--data'. Did you mean --data-dir?")]
    [InlineData("status --usre=root:secret", "Unknown option '--usre'. Did you mean --user?")]
    [InlineData("status --password secret", "Unknown option '--password'.")]
    [InlineData("kv get --prefx a b", "Unknown option '--prefx'. Did you mean --prefix?")]
    [InlineData("kv del --dry-run tmp/", "Unknown option '--dry-run'. An argument that begins with a dash must follow")]
    [InlineData("kv del -r tmp/", "Unknown option '-r'.")]
    [InlineData("kv del tmp/ \u2014prefix", "Unknown option '\u2014prefix'.")]
    [InlineData("kv put balance -5", "Unknown option '-5'.")]
    [InlineData("kv del -endpoints 2379 tmp/", "Unknown option '-endpoints'. Did you mean --endpoints?")]
    [InlineData("kv del --prev-kv=1 tmp/", "--prev-kv takes no value other than true or false.")]
    [InlineData("kv del --prev-kv:yes tmp/", "--prev-kv takes no value other than true or false.")]
    [InlineData("backup --all --to --dry-run", "--to needs a value.")]
    [InlineData("kv del --keyspace= team z", "--keyspace has no value after '='.")]
    [InlineData("statsu", "Unknown command 'statsu'. Did you mean status?")]
    [InlineData("kv nonsense", "Unknown command 'nonsense'.")]
    [InlineData("recover --yes", "--yes needs a value. Confirm the plan without a prompt. Give the code ")]
    [InlineData("kv get a b c", "Unexpected argument 'c'.")]
    [InlineData("user add alice hunter2", "Unexpected argument. It is not shown")]
    [InlineData("status -phunter2", "Unknown option '-p'.")]
    [InlineData("kv get a --limit many", "--limit is 'many'; it must be a whole number.")]
    [InlineData("bench put -c x", "-c is 'x'; it must be a whole number up to 2147483647.")]
    [InlineData("bench put --distribution odd", "--distribution is 'odd'; it must be one of uniform, ")]
    [InlineData("shard show x", "<shard> is 'x'; it must be a whole number that is not negative.")]
    [InlineData("lease grant soon", "<ttl> is 'soon', which is not a duration. ")]
    [InlineData("lease grant 1500ms", "<ttl> is '1500ms'; it must be a whole number of seconds.")]
    [InlineData("keyspace create a --quota-bytes 8XB", "--quota-bytes is '8XB', which is not a size. ")]
    [InlineData("bench put --value-size 4GB", "--value-size is '4GB', which is out of range.")]
    public void An_error_names_what_was_typed_and_what_to_type(string line, string start)
    {
        string error = Assert.Single(ErrorsOf(line.Split(' ')));
        Assert.StartsWith(start, error, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_database_in_the_query_of_a_Redis_URL_is_not_ignored() => Assert.Equal(
        ExitCode.Usage,
        Assert.Throws<CliException>(static () => RedisServer.Parse("--from", "redis://127.0.0.1?db=3", null)).Code);

    [Theory]
    [InlineData("kv put -- --prefx -5", "--prefx", "-5")]
    [InlineData("kv put --prev-kv a -- --prev-kv", "a", "--prev-kv")]
    [InlineData("kv put --prev-kv=false a -", "a", "-")]
    [InlineData("kv put @scope/name @daily", "@scope/name", "@daily")]
    [InlineData("kv put /h put", "/h", "put")]
    [InlineData("kv put e f", "e", "f")]
    [InlineData("kv put --user=--odd:name -e2379 [suggest] a=b", "[suggest]", "a=b")]
    public void Arguments_are_data(string line, string key, string value)
    {
        ParseResult parsed = CommandLine.Parse(line.Split(' '));
        Assert.Empty(ErrorsOf(line.Split(' ')));
        Assert.Same(parsed.CommandResult.Command.Action, parsed.Action);
        Assert.Equal((key, value), (parsed.GetValue<string>("key"), parsed.GetValue<string>("value")));
    }

    // The option takes the place of each argument in turn, and then follows them all.
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_command_refuses_an_unknown_option_in_every_position()
    {
        (string[] Path, Command Command)[] commands = [.. Below(CommandLine.Create(), [])];
        Assert.Contains(commands, static one => one.Path is ["kv", "delete"]);
        foreach ((string[] path, Command command) in commands)
        {
            if (path is ["etcd"]) { continue; } // EtcdFlagsTests covers its own parser.
            for (int before = 0; before <= command.Arguments.Count; before++)
            {
                foreach (string option in (string[])["--no-such-option", "-Z"])
                {
                    string[] args = [.. path, .. Enumerable.Repeat("1", before), option, "1"];
                    string errors = $"{string.Join(' ', args)}: {string.Join(' ', ErrorsOf(args))}";
                    Assert.Contains($"Unknown option '{option}'", errors, StringComparison.Ordinal);
                }
            }
        }

        static IEnumerable<(string[] Path, Command Command)> Below(Command command, string[] path) =>
            command.Subcommands.SelectMany(one => Below(one, [.. path, one.Name])).Prepend((path, command));
    }

    // No server listens on port 1, so a command that ran would exit with CannotConnect.
    [Fact]
    public async Task A_command_with_an_unknown_option_does_not_run()
    {
        string[] args = ["kv", "del", "--endpoints", "127.0.0.1:1", "--dry-run", "tmp/"];
        Assert.Equal((int)ExitCode.Usage, await CommandLine.RunAsync(args, TextWriter.Null, TextWriter.Null));
    }

    [Theory]
    [InlineData("status --timeout 2.5", "--timeout", 2.5)]
    [InlineData("status --timeout 250ms", "--timeout", 0.25)]
    [InlineData("lock a --ttl 2m", "--ttl", 120L)]
    [InlineData("lock a --wait 1h", "--wait", 3600.0)]
    [InlineData("health --interval 500ms", "--interval", 0.5)]
    [InlineData("dev --exit-after 1m", "--exit-after", 60.0)]
    [InlineData("sim --minutes 2", "--minutes", 2.0)]
    [InlineData("sim --minutes 30s", "--minutes", 0.5)]
    [InlineData("sim --span 1m", "--span", 60.0)]
    [InlineData("cert ca --days 30", "--days", 30L)]
    [InlineData("cert ca --days 48h", "--days", 2L)]
    [InlineData("bench put --seconds 1m", "--duration", 60.0)]
    [InlineData("bench put --value-size 4KB", "--value-size", 4096)]
    [InlineData("bench engine fillseq --cache-bytes 8GB", "--cache-bytes", 8L << 30)]
    [InlineData("keyspace update a --quota-bytes 512Mi", "--quota-bytes", 512L << 20)]
    [InlineData("keyspace update a --copies 3", "--replicas", "3")]
    public void Options_accept_units_and_plain_numbers(string line, string name, object expected)
    {
        ParseResult parsed = CommandLine.Create().Parse(line);
        Assert.Empty(parsed.Errors);
        Option option = parsed.CommandResult.Command.Options.Single(one => one.Name == name);
        Assert.Equal(expected, parsed.GetResult(option)!.GetValueOrDefault<object>());
    }

    private static string[] ErrorsOf(string[] args) => UsageErrors.Of(CommandLine.Parse(args), args);
}
