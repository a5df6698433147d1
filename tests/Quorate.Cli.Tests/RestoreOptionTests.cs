using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>An option that cannot apply to a source is refused, and nothing is restored.</summary>
public sealed class RestoreOptionTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Options_are_refused_for_sources_that_cannot_honor_them()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        (string place, string file) = (cluster.PathOf("backups"), cluster.PathOf("cache.db"));
        (string member, string data, string key) = (cluster.PathOf("a"), cluster.PathOf("new"), cluster.PathOf("key"));
        await File.WriteAllTextAsync(key, Convert.ToBase64String([.. Enumerable.Range(1, 32).Select(i => (byte)i)]));
        await Eventually.HoldsAsync(() => cluster.RunAsync("keyspace create cache --kind redis"));
        await cluster.RunAsync($"backup --all --to {place}", $"snapshot save {file} --keyspace cache");
        string online = $"--as copy --endpoints {cluster.ClientUrl("a")}";
        (string Option, string Command)[] refused =
        [
            ("--bump-revision", $"restore {file} --bump-revision 5 --mark-compacted {online}"),
            ("--bump-revision", $"restore {place} --keyspace cache --bump-revision 5 --mark-compacted {online}"),
            ("--bump-revision", $"restore {place} --bump-revision {long.MaxValue} --mark-compacted --data-dir {data}"),
            ("--skip-hash-check", $"restore {place} --keyspace cache --skip-hash-check {online}"),
            ("--skip-hash-check", $"restore {member} --skip-hash-check --data-dir {data}"),
            ("--backup", $"restore {member} --backup 20260313T143000Z --data-dir {data}"),
            ("--backup", $"restore {file} --backup 20260313T143000Z {online}"),
            ("--backup", $"restore --keyspace-from cache={file} --backup 20260313T143000Z --data-dir {data}"),
            ("--backup-key-file", $"restore {member} --backup-key-file {key} --data-dir {data}"),
            ("--as-default", $"restore {place} --as-default --data-dir {data}"),
            ("backup verify", $"snapshot status {place}"),
        ];
        foreach ((string option, string command) in refused)
        {
            using var output = new StringWriter();
            int code = await CommandLine.RunAsync(command.Split(' '), output, output);
            Assert.True(code == (int)ExitCode.Usage, $"{command}: {output}");
            Assert.Contains(option, output.ToString(), StringComparison.Ordinal);
        }

        Assert.False(Directory.Exists(data));
        Assert.DoesNotContain("copy", await cluster.RunAsync("keyspace list"), StringComparison.Ordinal);
        await cluster.RunAsync($"restore {file} --skip-hash-check --as copy");
    }
}
