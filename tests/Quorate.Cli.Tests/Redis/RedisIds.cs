using Quorate.Cli.Tests.Kinds;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Redis;

/// <summary>The ids of stream entries.</summary>
internal sealed class RedisIds : IdSample
{
    public override string[] Kinds => ["redis"];

    /// <summary>Sends a command, and returns the first line of its reply.</summary>
    public static async Task<string> CallAsync(KindConnection connection, params string[] words)
    {
        await connection.SendAsync(RedisSample.Command(words));
        return await connection.ReadLineAsync();
    }

    public override async Task<string[]> WriteAsync(Func<string, KindConnection> to, string value)
    {
        Assert.StartsWith("$", await CallAsync(to("redis"), "XADD", "s", "*", "f", value), StringComparison.Ordinal);
        return [await to("redis").ReadLineAsync()];
    }

    public override async Task<string?> FindAsync(Func<string, KindConnection> to, string id)
    {
        string line = await CallAsync(to("redis"), "XRANGE", "s", id, id);
        if (line == "*0") { return null; }
        Assert.Equal("*1", line);
        for (int i = 0; i < 8; i++) { line = await to("redis").ReadLineAsync(); }
        return line;
    }
}
