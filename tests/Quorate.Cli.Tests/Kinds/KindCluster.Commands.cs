using Quorate.Cli;
using Quorate.Core;
using Xunit;

namespace Quorate.Fixtures;

// The operations that run commands of the binary.
internal sealed partial class KindCluster
{
    /// <summary>Runs a command against the first member, and returns its exit code and its output.</summary>
    public async Task<(int Code, string Output)> TryRunAsync(string command)
    {
        using var output = new StringWriter();
        string[] timeout = command.Split(' ')[0] is "snapshot" or "backup" or "restore" ? [] : ["--timeout", "120"];
        string[] arguments = [.. command.Split(' '), "--endpoints", ClientUrl(members[0]), .. timeout];
        return (await CommandLine.RunAsync(arguments, output, output), output.ToString());
    }

    /// <summary>Runs commands that must succeed, and returns the output of the last one.</summary>
    public async Task<string> RunAsync(params string[] commands)
    {
        string output = "";
        foreach (string command in commands)
        {
            (int code, output) = await TryRunAsync(command);
            Assert.True(code == 0, $"{command}: {output}");
        }

        return output;
    }

    /// <summary>Moves shards of one replica until all are in place at once. Rebalancing can undo early moves.</summary>
    public Task PlaceAsync(params (ShardId Shard, string Member)[] places) => Eventually.HoldsAsync(async () =>
    {
        foreach ((ShardId shard, string member) in places)
        {
            string from = Assert.Single(members, one => NodeOf(one).IsAssigned(shard) || NodeOf(one).CanServe(shard));
            if (from != member) { await RunAsync($"shard move {shard.Value} --from {from} --to {member}"); }
            Assert.Equal([NodeOf(member).Node], NodeOf(members[0]).NodesHosting(shard));
            Assert.Equal(member, from);
        }
    });

    /// <summary>Makes the data directory of the only member from one dump for each kind.</summary>
    public async Task RestoreAsync(IEnumerable<string> dumps, params string[] more)
    {
        string name = members.Single();
        string[] arguments =
        [
            "restore", "--name", name, "--data-dir", _servers.DirectoryOf(name),
            "--initial-cluster", _servers.Founders(name).Item2, "--initial-advertise-peer-urls", _servers.PeerUrl(name),
            .. kinds.Zip(dumps).SelectMany(static one => new[] { "--keyspace-from", $"{one.First.Name}={one.Second}" }),
            .. more,
        ];
        using var output = new StringWriter();
        Assert.True(await CommandLine.RunAsync(arguments, output, output) == 0, output.ToString());
    }
}
