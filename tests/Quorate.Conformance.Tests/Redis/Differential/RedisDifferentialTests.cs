using System.Globalization;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Conformance.Tests.Redis.Differential;

/// <summary>Compares Quorate with Redis 8 on generated commands and scripts. See DESIGN.md.</summary>
public sealed class RedisDifferentialTests
{
    private const string SeedsVariable = "REDIS_DIFFERENTIAL_SEEDS";
    private const int Shards = 8;
    private const int Pipelines = 40;
    private const int LongestPipeline = 20;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "Long")]
    public void Generated_commands_and_scripts_get_the_replies_of_Redis_8_and_leave_its_data()
    {
        using var quorate = new RedisCluster(1);
        Compare(quorate, isSharded: false, gateSeeds: 20);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_sharded_keyspace_behaves_as_one_Redis_8()
    {
        using var quorate = new RedisCluster(1, Shards);
        Compare(quorate, isSharded: true, gateSeeds: 6);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_member_that_lacks_shards_behaves_as_one_Redis_8()
    {
        using var quorate = new RedisCluster(3, Shards, replicas: "1");
        await quorate.Cluster.SettledAsync();

        // Each shard but the first has one replica, and no member has all of them.
        ulong[] holders = [.. quorate.Shards().Skip(1).Select(static shard => Assert.Single(shard.Members))];
        Assert.Equal(3, holders.Distinct().Count());
        Compare(quorate, isSharded: true, gateSeeds: 2, hasAllShards: false);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Moving_leaders_and_replicas_do_not_show()
    {
        using var quorate = new RedisCluster(3);
        ServerProcess[] members = [.. quorate.Cluster.Servers];
        Task comparing = Task.Run(() => Compare(quorate, isSharded: false, gateSeeds: 2), Stop);
        for (int i = 0; !comparing.IsCompleted; i++)
        {
            Operate("member", "move-leader", members[i % 3].Name, "--keyspace", quorate.Keyspace);
        }

        await comparing;

        // The subscriber's member loses its replica, and then so does the member to which it forwards the connection.
        using RealRedis redis = RealRedis.StartVersion8();
        var own = new Conversations(quorate.PortOf(0), quorate.PortOf(1));
        List<string> heard = own.Subscribing(() => Task.Run(() =>
        {
            Operate("keyspace", "update", quorate.Keyspace, "--replicas", "1");
            foreach (ServerProcess member in members)
            {
                Operate("member", "drain", member.Name, "--timeout", "60s");
                Operate("member", "undrain", member.Name);
            }
        }));
        var peer = new Conversations(redis.Port, redis.Port);
        Assert.Equal(peer.Subscribing(static () => Task.CompletedTask, heard.Count / 5), heard);

        void Operate(params string[] words)
        {
            Tool.Result? last = null;
            Eventually.True(
                () => (last = Tool.Quorate([.. words, "-e", quorate.Cluster.Endpoints])).ExitCode == 0,
                string.Join(' ', words), () => last!.Error);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_silent_connection_from_before_a_password_stays_logged_in_as_in_Redis_8()
    {
        using var quorate = new RedisCluster(1);
        using RealRedis redis = RealRedis.StartVersion8();
        foreach (int port in (int[])[redis.Port, quorate.PortOf(0)])
        {
            using RedisClient silent = new(port), setter = new(port);
            Eventually.True(() => setter.Do("CLIENT LIST").Contains("cmd=NULL", StringComparison.Ordinal));
            Assert.Equal("OK", setter.Do("CONFIG SET requirepass secret"));
            using var late = new RedisClient(port);
            Assert.Equal(("nil", "-NOAUTH Authentication required."), (silent.Do("GET a"), late.Do("GET a")));
        }
    }

    [Fact]
    public void The_same_commands_are_forbidden_in_scripts_as_in_Redis_8()
    {
        using RealRedis redis = RealRedis.StartVersion8();
        using RedisClient client = redis.Connect();
        foreach (CommandSpec spec in CommandTable.WithSubcommands)
        {
            string info = client.Do("COMMAND", "INFO", spec.Name);
            bool isNoScript = (spec.Flags & CommandFlags.NoScript) != 0;
            bool expected = info != "[nil]" ? info.Split(']')[0].Contains("noscript", StringComparison.Ordinal)
                : spec is { Group: "sentinel", IsSubcommand: true }; // Its build lacks these, and the modules.
            Assert.Equal((spec.Name, expected), (spec.Name, isNoScript));
        }
    }

    [Fact]
    public void The_manual_lists_every_difference_that_the_test_accepts()
    {
        string page = File.ReadAllText(Path.Combine(Sources.Directory, "docs/protocols/redis-differences.md"));
        Assert.All(AcceptedDifferences.Masks, mask => Assert.Contains($"\n| {mask.Row} |", page));
    }

    private static void Compare(RedisCluster quorate, bool isSharded, int gateSeeds, bool hasAllShards = true)
    {
        using RealRedis redis = RealRedis.StartVersion8("--hz", "500", "--locale-collate", "C");
        var grammar = new Grammar();
        var failures = new List<string>();
        string? firstCommands = null;
        var expected = new Conversations(redis.Port, redis.Port);
        var actual = new Conversations(quorate.PortOf(0), quorate.PortOf(quorate.Cluster.Servers.Length - 1));
        foreach (int seed in Seeds(gateSeeds))
        {
            using var comparison = new Comparison(redis.Port, quorate.PortOf(0));
            try
            {
                Run(comparison, grammar, seed, isSharded);
                comparison.CompareLines(expected.Closing(seed), actual.Closing(seed));

                // A member invalidates the keys of the shards that it lacks at once, as the manual says.
                if (hasAllShards) { comparison.CompareLines(expected.Tracking(seed), actual.Tracking(seed)); }
            }
            catch (IOException lost)
            {
                comparison.Differences.Add($"A server did not answer the last pipeline: {lost.Message}");
                firstCommands = null;
            }

            if (comparison.Differences.Count == 0) { continue; }
            failures.Add($"{SeedsVariable}={seed}..{seed}\n{string.Join('\n', comparison.Differences)}");
            firstCommands ??= $"The commands of seed {seed}:\n{string.Join('\n', comparison.Sent)}";
        }

        if (failures.Count > 0) { Assert.Fail($"{string.Join("\n\n", failures)}\n\n{firstCommands}"); }
    }

    // The variable holds a range of seeds, or the number of fresh seeds to try.
    private static IEnumerable<int> Seeds(int gateSeeds)
    {
        int[] numbers = [.. (Environment.GetEnvironmentVariable(SeedsVariable) ?? "")
            .Split("..", StringSplitOptions.RemoveEmptyEntries)
            .Select(static number => int.Parse(number, CultureInfo.InvariantCulture))];
        return numbers switch
        {
            [] => Enumerable.Range(1, gateSeeds),
            [int count] => Enumerable.Range(Random.Shared.Next(1_000_000_000), count),
            _ => Enumerable.Range(numbers[0], numbers[1] - numbers[0] + 1),
        };
    }

    private static void Run(Comparison comparison, Grammar grammar, int seed, bool isSharded)
    {
        var random = new Random(seed);
        (string step, string suffix) = isSharded ? ("sharded_step", $":{seed}") : ("step", "");
        comparison.Run([.. grammar.Commands("reset", random)]);
        if (seed % 2 == 1) { comparison.Run(["HELLO", "3"]); }
        for (int i = 0; i < Pipelines; i++)
        {
            int steps = random.Next(1, LongestPipeline + 1);
            comparison.Run([.. Enumerable.Range(0, steps).SelectMany(_ => grammar.Commands(step, random, suffix))]);
        }

        comparison.CompareData("0");
        comparison.CompareData("1");
    }
}
