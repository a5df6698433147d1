using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Quorate.Redis.Verbs;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Redis;

public sealed class RedisMigrationTests
{
    private const long Now = 1_000_000;

    // What replicas get, of 7.0 and of versions before it, and when the key ends by it: 0 is never.
    [Theory]
    [InlineData("PEXPIREAT k 5000", "PEXPIREAT k END", 5000)]
    [InlineData("pexpireat k 5000 GT", "PEXPIREAT k END GT", 5000)]
    [InlineData("EXPIREAT k 5", "PEXPIREAT k END", 5000)]
    [InlineData("EXPIRE k 5", "PEXPIREAT k END", Now + 5000)]
    [InlineData("PEXPIRE k 5", "PEXPIREAT k END", Now + 5)]
    [InlineData("SET k v PXAT 5000", "SET k v PXAT END", 5000)]
    [InlineData("set k px NX ex 5", "SET k px NX PXAT END", Now + 5000)]
    [InlineData("SET k v KEEPTTL", "SET k v KEEPTTL", 0)]
    [InlineData("SETEX k 5 v", "SET k v PXAT END", Now + 5000)]
    [InlineData("PSETEX k 5 v", "SET k v PXAT END", Now + 5)]
    [InlineData("RESTORE k 5000 d ABSTTL", "RESTORE k END d ABSTTL ABSTTL", 5000)]
    [InlineData("RESTORE k 5 d REPLACE", "RESTORE k END d REPLACE ABSTTL", Now + 5)]
    [InlineData("RESTORE k 0 d", "RESTORE k 0 d", 0)]
    [InlineData("RPUSH PEXPIREAT 5000", "RPUSH PEXPIREAT 5000", 0)]
    public void Keys_end_later_while_the_source_is_followed(string replicated, string moved, long end)
    {
        var command = new Arguments();
        command.Set([.. replicated.Split(' ').Select(Encoding.ASCII.GetBytes)]);
        Arguments done = ReplicatedEnd.Move(command, Now);
        Assert.Equal(moved.Replace("END", $"{end + ReplicatedEnd.Later}", StringComparison.Ordinal), string.Join(' ', Enumerable.Range(0, done.Count).Select(i => Encoding.ASCII.GetString(done[i]))));
    }

    [Fact]
    public void A_url_says_where_and_who()
    {
        Assert.Equal(("redis", 6379, null, null, null), Parts("redis://redis"));
        Assert.Equal(("10.0.0.1", 7000, null, "p:@", 3), Parts("redis://:p%3A%40@10.0.0.1:7000/3"));
        Assert.Equal(("redis", 6379, "me", "p", null), Parts("rediss://me:p@redis/"));
        Assert.Equal(("redis", 6380, null, null, null), Parts("redis:6380"));
        Assert.Equal(("127.0.0.1", 6380, null, null, null), Parts("6380"));
        Assert.DoesNotMatch("secret", Assert.Throws<CliException>(() => Parts("redis://:secret@redis/x")).Message);
        Assert.NotNull(RedisServer.Parse("--from", "rediss://redis", tls: null).Tls);
        foreach (string wrong in (string[])["redis:port", "http://redis", "redis://redis/x", "redis://"])
        {
            Assert.Throws<CliException>(() => Parts(wrong));
        }

        static (string, int, string?, string?, int?) Parts(string url)
        {
            var server = RedisServer.Parse("--from", url, tls: null);
            return (server.Host, server.Port, server.User, server.Password, server.Database);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Large_values_are_compared_in_a_sharded_keyspace_with_little_memory()
    {
        const int Keys = 12;
        KindSample redis = KindSample.All.Single(static kind => kind.Name == "redis");
        await using var source = new KindCluster([redis], "a");
        await using var copy = new KindCluster([redis], "a")
        {
            Shards = 4,
            Settings = [(SettingKeys.RequestMemoryBytes, "32MiB")],
        };
        await Task.WhenAll(source.CreateAsync(), copy.CreateAsync());
        var from = RedisServer.Parse("--from", source.UrlOf(redis, "a"), tls: null);
        using (var link = new RedisLink(from))
        {
            for (int i = 0; i < Keys; i++) { link.Demand("SETRANGE", $"k{i}", "6000000", "x"); }
        }

        using var migration =
            new RedisMigration([RedisServer.Parse("--to", copy.UrlOf(redis, "a"), tls: null)], static _ => { });
        RedisReport report = migration.Run([from], untilCaughtUp: true, TestContext.Current.CancellationToken);
        Assert.Equal((Keys, 0), (report.Keys, report.Different));
    }

    // Property: whatever is written at whatever pace comes out the same, over many files.
    [Fact]
    public async Task A_spool_gives_what_it_got()
    {
        byte[] bytes = new byte[300_000];
        new Random(1).NextBytes(bytes);
        using var spool = new Spool(pieceBytes: 10_000);
        Task writing = Task.Run(() =>
        {
            var prng = new Prng(2);
            for (int at = 0; at < bytes.Length;)
            {
                int count = Math.Min(prng.Below(5000), bytes.Length - at);
                spool.Write(bytes.AsSpan(at, count));
                at += count;
            }

            spool.End();
        });
        using var read = new MemoryStream();
        byte[] buffer = new byte[3000];
        for (int count = spool.Read(buffer); count > 0; count = spool.Read(buffer)) { read.Write(buffer, 0, count); }
        await writing;
        Assert.Equal(bytes, read.ToArray());
        Assert.False(spool.HasMore);
    }

    [Fact]
    public void Who_reads_hears_why_there_is_no_more()
    {
        using var spool = new Spool();
        spool.Write("ab"u8);
        spool.End(new IOException("gone"));
        Assert.Equal(2, spool.Read(new byte[9]));
        Assert.Throws<IOException>(() => spool.Read(new byte[9]));
    }
}
