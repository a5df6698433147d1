using System.Globalization;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>What every kind of keyspace promises while a clock is wrong or a member stands still.</summary>
public sealed class KindClockTests
{
    private const int DaySeconds = 86_400;
    private const int SlackSeconds = 600; // Far more than a test takes, and far less than a day.

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_leader_with_a_wrong_clock_dates_everything_by_the_others()
    {
        await using var cluster = new KindCluster(KindSample.All, "a", "b", "c");
        await cluster.CreateAsync();
        var clock = new WrongClock { Seconds = DaySeconds };
        cluster.Machine = new() { Clock = clock };
        await cluster.StartAsync(["c"]);
        foreach (int seconds in (int[])[DaySeconds, -DaySeconds])
        {
            clock.Seconds = seconds;
            await Eventually.HoldsAsync(async () =>
                Assert.InRange(await OffsetAsync(cluster, "c"), seconds - 5, seconds + 5));
            await Task.WhenAll(KindSample.All.Select(kind => HandOverAsync(cluster, kind, "c")));
            await AssertPresentAsync(cluster, "c");
            Assert.InRange(await OffsetAsync(cluster, "a"), -1, 1);
        }
    }

    [Fact]
    public async Task A_sole_member_returns_to_the_present_when_its_clock_is_corrected()
    {
        await using var cluster = new KindCluster(KindSample.All, "a")
        {
            Machine = new() { Clock = new WrongClock { Seconds = DaySeconds } },
        };
        await cluster.CreateAsync();
        await Task.WhenAll(KindSample.All.Select(async kind =>
            Assert.InRange(await WriteAsync(cluster, kind, "a") - Now - DaySeconds, -SlackSeconds, SlackSeconds)));
        cluster.Machine = null;
        await cluster.StartAsync(["a"]);
        await AssertPresentAsync(cluster, "a");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task No_date_stands_still_while_a_member_is_paused()
    {
        await using var cluster = new KindCluster(KindSample.All, "a");
        await cluster.CreateAsync();
        using KindConnection redis = cluster.Connect(Kind("redis"), "a");
        await new Ledger(Kind("redis")).BeginAsync(redis);
        long end = Now + 3;
        Assert.Equal("+OK", await AskAsync(redis, $"SET code 1234 EXAT {end}"));

        await MemberFaults.WhileStalledAsync([cluster.NodeOf("a")], () => Eventually.TrueAsync(() => Now > end));
        Assert.Equal(":0", await AskAsync(redis, "EXISTS code"));
        await Task.WhenAll(KindSample.All.Select(async kind =>
            Assert.InRange(await WriteAsync(cluster, kind, "a"), end, Now)));
    }

    private static KindSample Kind(string name) => KindSample.All.Single(kind => kind.Name == name);

    private static async Task AssertPresentAsync(KindCluster cluster, string member)
    {
        await Task.WhenAll(KindSample.All.Select(async kind => AssertNow(await WriteAsync(cluster, kind, member))));

        using KindConnection redis = cluster.Connect(Kind("redis"), member);
        Assert.Equal("+OK", await AskAsync(redis, $"SET session v EXAT {Now + 3600}"));
        AssertNow(Now + Number((await AskAsync(redis, "TTL session"))[1..]) - 3600);
        await AskAsync(redis, "XADD events * field value");
        AssertNow(Number((await redis.ReadLineAsync()).Split('-')[0]) / 1000);
        await AskAsync(redis, "TIME");
        await redis.ReadLineAsync();
        AssertNow(Number(await redis.ReadLineAsync()));

        using KindConnection s3 = cluster.Connect(Kind("s3"), member);
        await s3.SucceedAsync("PUT /list/dated", [1]);
        RawS3Response stored = await s3.SucceedAsync("GET /list/dated");
        foreach (string header in (string[])["date", "last-modified"])
        {
            AssertNow(DateTimeOffset.Parse(stored.Headers[header], CultureInfo.InvariantCulture).ToUnixTimeSeconds());
        }
    }

    private static void AssertNow(long seconds) => Assert.InRange(seconds - Now, -SlackSeconds, SlackSeconds);

    // Returns the time that the kind's machine got for the write, in Unix seconds.
    private static async Task<long> WriteAsync(KindCluster cluster, KindSample kind, string member)
    {
        using KindConnection client = cluster.Connect(kind, member);
        var ledger = new Ledger(kind);
        await ledger.BeginAsync(client);
        await ledger.WriteAsync(client);
        var shard = new ShardId(await cluster.ShardOfAsync(kind));
        return await cluster.NodeOf(member).CallAsync(core => core.Find(shard)!.LastStamp.UnixMilliseconds) / 1000;
    }

    private static async Task HandOverAsync(KindCluster cluster, KindSample kind, string member) =>
        await cluster.NodeOf(member)
            .LeadAsync(new(await cluster.ShardOfAsync(kind)), cluster.NodeOf("a"), cluster.NodeOf("b"));

    private static async Task<double> OffsetAsync(KindCluster cluster, string member) => double.Parse(
        (await cluster.MetricsAsync(member)).Split("\nquorate_clock_offset_seconds ")[1].Split('\n')[0],
        CultureInfo.InvariantCulture);

    private static async Task<string> AskAsync(KindConnection redis, string command)
    {
        await redis.SendAsync(RedisSample.Command(command.Split(' ')));
        return await redis.ReadLineAsync();
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
