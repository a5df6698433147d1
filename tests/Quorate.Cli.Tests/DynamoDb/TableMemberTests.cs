using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.DynamoDb.Door;
using Quorate.DynamoDb.Door.Expiry;
using Quorate.DynamoDb.Door.Sites;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>Members with a wrong clock, old items or little room. A second door on a member plays that part.</summary>
public sealed class TableMemberTests : IAsyncDisposable
{
    private const string Table = "'TableName':'list'";

    private static readonly DynamoDbSample Kind = new();
    private static readonly string[] Members = ["a", "b", "c"];
    private static readonly (string, string) WriteAll = ("quorate-write", "all");

    private readonly KindCluster _cluster = new([Kind], Members);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_site_whose_clock_runs_ahead_expires_nothing()
    {
        using KindConnection a = await CreateAsync("--sites 3");
        await a.DemandAsync(
            "UpdateTimeToLive", $"{{{Table},'TimeToLiveSpecification':{{'Enabled':true,'AttributeName':'t'}}}}");
        long tomorrow = DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeSeconds();
        await a.DemandAsync("PutItem", Put(0, $",'t':{{'N':'{tomorrow}'}}"), WriteAll);
        ShardId first = _cluster.NodeOf("a").Keyspaces.Find(Kind.Name)!.Sites[0].Shard;
        var door = new TableKeyspace(
            Members.Select(_cluster.NodeOf).Single(node => node.CanServe(first)), Kind.Name, new NextWeek());
        using LocalSite site = SiteOf(door);
        foreach (KeyspaceSite peer in door.Require().Sites) { site.Followed[peer.Shard] = true; }
        await Eventually.TrueAsync(() => site.Look(view => TableQueries.All(view).Exists(table =>
            table.Expiry is { } expiry && !ExpiryIndex.Due(view, expiry.Id, tomorrow + 1).IsEmpty)));

        Assert.True(door.MayExpire(door.Require(), site.Shard));
        await new ExpiryJob(door).RunAsync(door.Require(), site.Shard, Stop);

        Assert.NotNull((await a.DemandAsync("GetItem", On(0), ("quorate-read", "all")))["Item"]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_member_that_starts_first_does_not_trust_the_dates_that_it_gave_its_own_site()
    {
        (await CreateAsync("--sites 3")).Dispose();
        NodeRuntime before = _cluster.NodeOf("c");
        await Eventually.TrueAsync(() => before.Keyspaces.Find(Kind.Name)?.Sites.Any(IsOfC) == true);
        ShardId site = before.Keyspaces.Find(Kind.Name)!.Sites.First(IsOfC).Shard;
        await Task.WhenAll(Members.Select(_cluster.StopAsync));

        _cluster.Machine = new() { Clock = new NextWeek() };
        Task starting = _cluster.StartAsync(["c"]);
        long tomorrow = DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeMilliseconds();
        await Eventually.TrueAsync(async () => _cluster.NodeOf("c") is { } alone
            && await alone.CallAsync(core => core.Find(site)?.LastStamp.UnixMilliseconds > tomorrow));
        _cluster.Machine = null;
        await Task.WhenAll(starting, _cluster.StartAsync(["a"]));

        await Eventually.TrueAsync(() => _cluster.NodeOf("c").AgreedTime.ToUnixTimeMilliseconds() < tomorrow);

        bool IsOfC(KeyspaceSite one) => before.CanServe(one.Shard);
    }

    [Fact]
    public async Task Members_agree_on_the_next_site_and_one_that_is_behind_lets_it_write()
    {
        using KindConnection a = await CreateAsync("--sites 3");
        await a.DemandAsync("PutItem", Put(0), WriteAll);
        TableKeyspace[] doors = [.. Members.Select(member => new TableKeyspace(_cluster.NodeOf(member), Kind.Name))];
        using LocalSite site = SiteOf(doors[0]);
        Keyspace map = doors[0].Require();
        await Eventually.TrueAsync(() =>
            doors.DistinctBy(door => string.Join(' ', door.Sites.Heard(map, site.Shard))).Count() == 1);

        Assert.Equal(ReplyStatus.NotServing, await AskAsync(SiteQuestion.ProposeIfCaughtUp));
        Assert.Equal(ReplyStatus.Ok, await AskAsync(SiteQuestion.Propose));
        site.Followed[map.Sites.First(peer => peer.Shard != site.Shard).Shard] = true;
        Assert.Equal(ReplyStatus.Ok, await AskAsync(SiteQuestion.ProposeIfCaughtUp));

        async Task<ReplyStatus> AskAsync(SiteQuestion kind)
        {
            ReadOnlyMemory<byte> question = SiteClient.Question(kind, new WriteBatch([]).Write);
            return TableReply.Decode((await doors[0].Sites.AskAsync(site.Shard, question, Stop)).Value.Span).Status;
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_forwarded_read_holds_memory_until_its_reply_is_sent()
    {
        using KindConnection a = await CreateAsync("--sites 3");
        await a.DemandAsync("PutItem", Put(0, $",'v':{{'S':'{new string('x', 300_000)}'}}"), WriteAll);
        var door = new TableKeyspace(_cluster.NodeOf("a"), Kind.Name);
        using LocalSite site = SiteOf(door);
        byte[] scan = new ScanPage(site.Look(static view => TableQueries.Find(view, "list"))!.Id).ToBytes();
        foreach (bool isOfSite in (bool[])[true, false])
        {
            byte[] question = isOfSite ? [(byte)SiteQuestion.Read, .. scan] : [ReadQuery.Code, 0, .. scan];
            ShardAnswer answer = await DynamoDbQueries.AnswerAsync(door, site.Shard, question, Stop);
            Assert.InRange(door.Memory.Taken, 300_000, 310_000);
            await answer.Rest!(PipeWriter.Create(Stream.Null));
            Assert.Equal(0, door.Memory.Taken);
        }

        JsonNode merged = await a.DemandAsync("GetItem", On(0), ("quorate-read", "all"));
        Assert.Equal(300_000, $"{merged["Item"]!["v"]!["S"]}".Length);
    }

    [Theory]
    [InlineData("--shards 2")]
    [InlineData("--sites 3")]
    [Trait("Category", "Long")]
    public async Task Transactions_read_and_delete_over_the_quota(string layout)
    {
        using KindConnection a = await CreateAsync(layout);
        await a.DemandAsync("PutItem", Put(0));
        await _cluster.RunAsync("keyspace update dynamodb --quota-bytes 1");
        await Eventually.TrueAsync(async () =>
            (await a.AskAsync("TransactWriteItems", All("Put", static i => Put(i)))).Code == "LimitExceededException");

        await a.DemandAsync("TransactGetItems", All("Get", On));
        await a.DemandAsync("TransactWriteItems", All("Delete", On));

        static string All(string action, Func<int, string> body) =>
            "{'TransactItems':["
            + string.Join(',', Enumerable.Range(0, 20).Select(i => $"{{'{action}':{body(i)}}}")) + "]}";
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_stream_that_the_sites_share_counts_toward_the_quota()
    {
        const int Quota = 1_000_000;
        using KindConnection a = await CreateAsync(
            "--sites 3", ",'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_AND_OLD_IMAGES'}");
        for (int i = 0; i < 12; i++)
        {
            await a.DemandAsync("PutItem", Put(0, $",'v':{{'S':'{RandomNumberGenerator.GetHexString(200_000)}'}}"));
        }

        await _cluster.RunAsync($"keyspace update dynamodb --quota-bytes {Quota}");
        foreach (NodeRuntime node in Members.Select(_cluster.NodeOf))
        {
            await Eventually.TrueAsync(() => node.CallAsync(core =>
                core.Keyspaces.Find(Kind.Name) is { QuotaBytes: Quota } keyspace && SizeAt(core, keyspace.Shard) > Quota
                && keyspace.Sites.All(site => SizeAt(core, site.Shard) < Quota / 2)));
        }

        Assert.Equal("LimitExceededException", (await a.AskAsync("PutItem", Put(1))).Code);
        await Eventually.HoldsAsync(async () =>
            Assert.Contains("check=\"quota\",keyspace=\"dynamodb\"} 1", await _cluster.MetricsAsync("a")));

        static long SizeAt(NodeCore core, ShardId shard) =>
            core.Find(shard)?.Engine is { } engine ? engine.DiskBytes + engine.UnflushedBytes : 0;
    }

    private static string On(int key) => $"{{{Table},'Key':{{'p':{{'S':'{key}'}},'s':{{'S':'s'}}}}}}";

    private static string Put(int key, string more = "") =>
        $"{{{Table},'Item':{{'p':{{'S':'{key}'}},'s':{{'S':'s'}}{more}}}}}";

    private static LocalSite SiteOf(TableKeyspace door) =>
        door.Sites.Local(door.Require().Sites.Single(site => door.Node.CanServe(site.Shard)).Shard);

    // It waits for the table as Terraform does.
    private async Task<KindConnection> CreateAsync(string layout, string more = "")
    {
        await _cluster.StartAsync(Members);
        await Eventually.HoldsAsync(() => _cluster.RunAsync($"keyspace create dynamodb --kind dynamodb {layout}"));
        KindConnection a = _cluster.Connect(Kind, "a");
        await a.DemandAsync(
            "CreateTable", $"{{{Table},{DynamoDbSample.Schema}{more}}}", ("amz-sdk-invocation-id", "1"));
        await Eventually.TrueAsync(async () =>
            $"{(await a.DemandAsync("DescribeTable", $"{{{Table}}}"))["Table"]!["WarmThroughput"]!["Status"]}"
                == "ACTIVE");
        return a;
    }

    private sealed class NextWeek : DoorScheduler
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddDays(7);
    }
}
