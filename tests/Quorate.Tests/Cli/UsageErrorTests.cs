using System.CommandLine;
using Quorate.Cli;
using Xunit;

namespace Quorate.Tests.Cli;

/// <summary>How command lines are parsed and their errors explained. No command is run.</summary>
public sealed class UsageErrorTests
{
    [Theory]
    [InlineData("status --endpoint a", "Unknown option '--endpoint'. Did you mean --endpoints?")]
    [InlineData("start --data /x", "Unknown option '--data'. Did you mean --data-dir?")]
    [InlineData("status --usre=root:secret", "Unknown option '--usre'. Did you mean --user?")]
    [InlineData("status --password secret", "Unknown option '--password'.")]
    [InlineData("kv get --prefx a b", "Unknown option '--prefx'. Did you mean --prefix?")]
    [InlineData("statsu", "Unknown command 'statsu'. Did you mean status?")]
    [InlineData("kv nonsense", "Unknown command 'nonsense'.")]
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
        string error = Assert.Single(UsageErrors.Of(CommandLine.Create().Parse(line)));
        Assert.StartsWith(start, error, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kv get a --prefx", true)]
    [InlineData("kv get a -- --prefx", false)]
    [InlineData("kv put a --unlike-any-option", false)]
    public void An_argument_that_resembles_an_option_is_valid_but_gets_a_warning(string line, bool warns)
    {
        ParseResult parsed = CommandLine.Create().Parse(line);
        Assert.Empty(parsed.Errors);
        Assert.Equal(warns ? 1 : 0, UsageErrors.Warnings(parsed).Count());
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
}
