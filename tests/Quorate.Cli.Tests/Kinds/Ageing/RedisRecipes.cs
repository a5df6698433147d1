using System.Globalization;
using System.Text;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What the manual does with Redis' commands.</summary>
internal static class RedisRecipes
{
    [Recipe("redis", "protocols/redis.md#use-a-keyspace-as-a-cache")]
    public static async IAsyncEnumerable<Age> ExpiringKeys(RecipeClient client)
    {
        await ExpectAsync(client, "SET session open EX 3600", "OK");
        await ExpectAsync(client, "HSET user name ada code 17", "[02]");
        await ExpectAsync(client, "HEXPIRE user 172800 FIELDS 1 code", "1");
        foreach ((int i, string value) in client.Ballast.Index())
        {
            await ExpectAsync(client, $"SET big{i} {value} EX {RecipeClient.BallastSeconds}", "OK");
        }

        yield return Age.TenMinutes;
        await ExpectAsync(client, "TTL session", "2[0-9]{3}");
        yield return Age.Day;
        await ExpectAsync(client, "EXISTS session", "0");
        await ExpectAsync(client, "HGET user code", "17");
        yield return Age.EightDays;
        await ExpectAsync(client, "HGETALL user", "name ada");
        await ExpectAsync(client, "EXISTS big0", "1");
        yield return Age.Month;
        await ExpectAsync(client, "EXISTS big0", "0");
    }

    [Recipe("redis", "protocols/redis.md#poll-a-queue")]
    public static async IAsyncEnumerable<Age> PolledQueue(RecipeClient client)
    {
        const string Poll = "XREADGROUP GROUP workers first STREAMS jobs >";
        await client.CommitAsync(
            "job", client.Part("['XADD','jobs','1-1','task','resize'],['XGROUP','CREATE','jobs','workers','0']"));
        await ExpectAsync(client, Poll, "");
        yield return Age.Day;
        await ExpectAsync(client, Poll, "");
        await ExpectAsync(client, "XPENDING jobs workers IDLE 86400000 - + 9", "1-1 first [0-9]{8,9} 1");
        yield return Age.Month;
        await ExpectAsync(client, "XAUTOCLAIM jobs workers second 0 0", "0-0 1-1 task resize ");
    }

    [Recipe("redis-plain")]
    public static async IAsyncEnumerable<Age> BlockedClient(RecipeClient client)
    {
        using KindConnection blocked = client.Connect();
        await blocked.SendAsync(RedisSample.Command("BLPOP", "nothing", "600"));
        await ExpectAsync(client, "INFO clients", ".*blocked_clients:1\r.*");
        yield return Age.TenMinutes;
        Assert.Equal("*-1", await blocked.ReadLineAsync());
        yield return Age.Day;
        await ExpectAsync(client, "INFO server", ".*uptime_in_days:1\r.*");
    }

    [Recipe("redis-plain")]
    public static async IAsyncEnumerable<Age> AccessLog(RecipeClient client)
    {
        await ExpectAsync(client, "AUTH nobody wrong", "WRONGPASS .*");
        yield return Age.TenMinutes;
        await ExpectAsync(client, "AUTH nobody wrong", "WRONGPASS .*");
        await ExpectAsync(client, "ACL LOG", "count 1 .* count 1 .*");
    }

    [Recipe("redis", "transactions.md#retry-safely", "protocols/redis.md#transactions-across-slots")]
    public static async IAsyncEnumerable<Age> RetriedTransaction(RecipeClient client)
    {
        string transfer = client.Part("['INCR','credit'],['DECR','debit']");
        await client.CommitAsync("transfer", transfer);
        await client.CommitAsync("transfer", transfer);
        await ExpectAsync(client, "GET credit", "1");
        yield return Age.Month;
        await client.ExpectAsync("2", () => client.CommitAsync("transfer", transfer)); // Its id is forgotten.
        await ExpectAsync(client, "GET credit", "2");
        await ExpectAsync(client, "GET debit", "-2");
    }

    private static Task ExpectAsync(RecipeClient client, string command, string pattern) => client.UntilAsync(
        async () =>
        {
            await client.Connection.SendAsync(RedisSample.Command(command.Split(' ')));
            Assert.Matches($"(?s)^{pattern}$", await ReadAsync(client.Connection));
        });

    // Joins the elements of an array with spaces.
    private static async Task<string> ReadAsync(KindConnection connection)
    {
        string line = await connection.ReadLineAsync();
        if (line[0] is not ('$' or '*')) { return line[1..]; }
        int count = int.Parse(line[1..], CultureInfo.InvariantCulture);
        if (count < 0) { return ""; }
        if (line[0] == '$') { return Encoding.Latin1.GetString(await connection.ReadAsync(count + 2))[..^2]; }
        var elements = new List<string>();
        while (elements.Count < count) { elements.Add(await ReadAsync(connection)); }
        return string.Join(' ', elements);
    }
}
