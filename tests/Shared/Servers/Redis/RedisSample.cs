using System.Globalization;
using System.Text;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Redis.Simulation;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Drives a Redis keyspace through one list.</summary>
internal sealed class RedisSample : KindSample
{
    public override string Name => "redis";

    public override string TransactionWrite => """["RPUSH","list","t:"]""";

    public override bool KeepsOrder => true;

    public override IEnumerable<KindVerb> Verbs => ClientCommands.Commands.Select(static spec => new KindVerb(
        spec.Name,
        ClientCommands.IsRefused(spec) ? null : $"`{spec.Name.Replace('|', ' ').ToUpperInvariant()}`",
        IsBeforeLogin: spec.Name is "auth" or "hello" or "quit" or "reset"));

    public override IReadOnlyList<SimDoorServer> Simulate(SimCluster cluster, ShardId shard) =>
        cluster.RedisOf(shard).Servers;

    public override async IAsyncEnumerable<Answer> AppendAsync(KindConnection connection, string[] values)
    {
        await connection.SendAsync([.. values.SelectMany(static value => Command("RPUSH", "list", value))]);
        for (int i = 0; i < values.Length; i++)
        {
            // Clients take every error for a refusal.
            yield return await connection.ReadLineAsync() is ['-', ..] ? Answer.Refused : Answer.Done;
        }
    }

    public override async Task<bool> WriteElsewhereAsync(KindConnection connection, int place, string value)
    {
        await connection.SendAsync(Command("SET", $"key{place}", value));
        return await connection.ReadLineAsync() == "+OK";
    }

    public override async Task<string[]?> ReadAsync(KindConnection connection)
    {
        await connection.SendAsync(Reads(1));
        if (await connection.ReadLineAsync() is not ['*', .. var count]) { return null; }
        string[] values = new string[int.Parse(count, CultureInfo.InvariantCulture)];
        for (int i = 0; i < values.Length; i++)
        {
            int length = int.Parse((await connection.ReadLineAsync())[1..], CultureInfo.InvariantCulture);
            values[i] = Encoding.Latin1.GetString(await connection.ReadAsync(length + 2), 0, length);
        }

        return values;
    }

    public override async Task<string> SettingsAsync(KindConnection connection)
    {
        await connection.SendAsync(Command("CONFIG", "GET", "maxmemory", "maxmemory-policy"));
        Assert.Equal("*4", await connection.ReadLineAsync());
        var lines = new List<string>();
        while (lines.Count < 8) { lines.Add(await connection.ReadLineAsync()); }
        return string.Join(' ', lines);
    }

    public override IEnumerable<Removal> Removals() => RedisRemovals.All();

    public override async Task DeleteAsync(KindConnection connection)
    {
        await connection.SendAsync(Command("DEL", "list"));
        Assert.Equal(":1", await connection.ReadLineAsync());
    }

    public override byte[] Reads(int count) =>
        [.. Enumerable.Repeat(Command("LRANGE", "list", "0", "-1"), count).SelectMany(static bytes => bytes)];

    // A command that takes keys, with random arguments and random bytes behind it.
    public override byte[] Frame(byte[] noise, Prng random)
    {
        CommandSpec[] specs = [.. CommandTable.All.Where(static spec => spec.FirstKey > 0)];
        CommandSpec spec = specs[random.Below(specs.Length)];
        string[] arguments = [.. noise.Chunk(4).Take(Math.Abs(spec.Arity) - 1).Select(Encoding.Latin1.GetString)];
        return [.. Command([spec.Name, .. arguments]), .. "*2\r\n$"u8, .. noise];
    }

    // As a timeout the argument is short, and as anything else it is harmless. A complaint about it is no denial.
    public override async Task<bool> IsDeniedAsync(KindConnection connection, KindVerb verb)
    {
        int arity = Math.Abs(CommandTable.WithSubcommands.Single(spec => spec.Name == verb.Name).Arity);
        string[] name = verb.Name.Split('|');
        string[] arguments = verb.Name == "hello" ? ["9"] : [.. Enumerable.Repeat("0.01", arity - name.Length)];
        await connection.SendAsync(Command([.. name, .. arguments]));
        return (await connection.ReadLineAsync()).StartsWith("-NOAUTH", StringComparison.Ordinal);
    }

    public override async Task<bool> LoginAsync(KindConnection connection, UserLogin user)
    {
        await connection.SendAsync(Command("AUTH", user.Name, user.Password));
        return await connection.ReadLineAsync() == "+OK";
    }

    // Redis has users of its own.
    public override async Task RequireLoginAsync(
        KindConnection connection, Func<UserLogin?, RpcClient> admin, bool isRequired)
    {
        await connection.SendAsync(Command("AUTH", "default", "secret"));
        Assert.Equal("+OK", await connection.ReadLineAsync());
        await connection.SendAsync(Command("CONFIG", "SET", "requirepass", isRequired ? "secret" : ""));
        Assert.Equal("+OK", await connection.ReadLineAsync());
    }

    public static byte[] Command(params string[] words) => Encoding.Latin1.GetBytes(
        $"*{words.Length}\r\n{string.Concat(words.Select(static word => $"${word.Length}\r\n{word}\r\n"))}");
}
