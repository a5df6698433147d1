using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>
/// How closely the kinds whose quota the host enforces keep to it. One list lies in one shard, and may use the quota of
/// all of them.
/// </summary>
public sealed class KindQuotaTests
{
    private const int ValueBytes = 100_000;
    private const int QuotaValues = 20;
    private const int Shards = 4;

    private static readonly string[] Three = ["a", "b", "c"];

    private static readonly KindSample[] Kinds =
        [.. KindSample.All.Where(static kind => !DoorTable.Kinds.Catalog.Find(kind.Name)!.Create().HasQuotaAlarm)];

    /// <summary>Each kind with each number of shards that it supports.</summary>
    public static TheoryData<string, int> Layouts =>
    [
        .. Kinds.Select(static kind => (kind.Name, 0)),
        .. Kinds.Where(static kind => kind.HasSlots).Select(static kind => (kind.Name, Shards)),
    ];

    // A slow start lets a kind with volumes put them on all members. The burst then fits between two periodic reports.
    [Theory]
    [MemberData(nameof(Layouts))]
    [Trait("Category", "Slow")]
    public Task Writes_stop_near_the_quota_and_resume_after_a_deletion(string name, int shards)
    {
        KindSample kind = Kinds.Single(one => one.Name == name);
        return SimKindCluster.RunAsync([kind], shards, async cluster =>
        {
            using KindConnection client = await BeginAsync(cluster, kind);
            var ledger = new Ledger(kind);
            for (int i = 0; i < 6; i++)
            {
                await ledger.WriteAsync(client, size: ValueBytes / 3);
                await cluster.PassAsync(TimeSpan.FromSeconds(1));
            }

            // The slow start has used a tenth of the quota, and the burst may exceed it by a tenth.
            Assert.InRange(await FillAsync(cluster, kind, client, shards > 0), 0, QuotaValues + 1);
            await EmptyAsync(cluster, kind, client);
        });
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Servers_stop_near_the_quota_fire_the_alert_and_resume_after_a_deletion()
    {
        await using var cluster = new KindCluster(Kinds, Three) { Shards = Shards };
        await cluster.CreateAsync(replicas: 1);
        await Task.WhenAll(Kinds.Select(async kind =>
        {
            using KindConnection client = await BeginAsync(cluster, kind);
            await FillAsync(cluster, kind, client, kind.HasSlots);
            await KindChecks.AlertAsync(cluster, kind.Name, Three);
            await EmptyAsync(cluster, kind, client);
        }));
        await Eventually.TrueAsync(() => Three.All(member => cluster.NodeOf(member).Problems.Count == 0));
    }

    private static async Task<KindConnection> BeginAsync(IKindCluster cluster, KindSample kind)
    {
        await cluster.SetQuotaAsync(kind, QuotaValues * ValueBytes);
        KindConnection client = cluster.Connect(kind, "b");
        await new Ledger(kind).BeginAsync(client);
        return client;
    }

    // Returns the number of values that were not refused. Compression must not make them small.
    private static async Task<int> FillAsync(
        IKindCluster cluster, KindSample kind, KindConnection client, bool isSharded)
    {
        var random = new Prng(1);
        byte[] noise = new byte[ValueBytes * 3 / 4];
        int stored = 0;
        await Eventually.TrueAsync(
            async () =>
            {
                random.Fill(noise);
                Answer[] answers = await Ledger.SendAsync(kind, client, Convert.ToBase64String(noise));
                stored += answers is [Answer.Refused] ? 0 : 1;
                Assert.True(stored <= 2 * QuotaValues, $"The {kind.Name} keyspace has taken {stored} values.");
                return await CountFullAsync(cluster, kind) >= (isSharded ? Three.Length : 1);
            },
            $"a full {kind.Name} keyspace");
        Assert.InRange(stored, QuotaValues / 3, 2 * QuotaValues);
        Assert.Contains(cluster.Log, line => line.StartsWith("quota-reached", StringComparison.Ordinal)
            && line.Contains(kind.Name, StringComparison.Ordinal));
        return stored;
    }

    private static async Task EmptyAsync(IKindCluster cluster, KindSample kind, KindConnection client)
    {
        await Eventually.HoldsAsync(() => kind.DeleteAsync(client));
        await new Ledger(kind).BeginAsync(client);
        await Eventually.TrueAsync(async () => await CountFullAsync(cluster, kind) == 0, $"room for {kind.Name}");
    }

    // Counts the members that report the keyspace as full.
    private static async Task<int> CountFullAsync(IKindCluster cluster, KindSample kind) =>
        (await Task.WhenAll(Three.Select(one => cluster.AskAsync(one, core => core.OverQuota.Contains(kind.Name)))))
        .Count(static isFull => isFull);
}
