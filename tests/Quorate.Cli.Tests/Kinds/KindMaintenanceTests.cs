using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>The client port serves every kind. It must assume neither etcd's rows nor a single shard.</summary>
[Trait("Category", "Long")]
public sealed class KindMaintenanceTests
{
    private static readonly string[] Two = ["a", "b"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_client_port_reads_no_revision_of_another_kind()
    {
        await using var cluster = new KindCluster(KindSample.All, "a")
        {
            Settings = [(SettingKeys.WatchProgressInterval, "100ms")],
        };
        await cluster.CreateAsync();
        using var http = new HttpClient { BaseAddress = new(cluster.ClientUrl("a")), Timeout = Eventually.Deadline };
        http.DefaultRequestHeaders.Add("quorate-read", "session=1");
        foreach (KindSample kind in KindSample.All)
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await new Ledger(kind).BeginAsync(client);
            foreach (string call in (string[])["auth/status", "maintenance/status", "maintenance/alarm"])
            {
                using var body = new StringContent("{}");
                using HttpResponseMessage answer = await http.PostAsync(
                    new Uri($"/keyspaces/{kind.Name}/v3/{call}", UriKind.Relative), body, Stop);
                Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Stop));
            }
        }

        await RealTime.PassAsync(500, Stop); // The progress timer fires several times.
        Assert.Empty(cluster.NodeOf("a").Supervisor.Failures);
    }

    [Fact]
    public async Task An_alarm_of_any_shard_is_reported_and_can_be_disarmed()
    {
        KindSample[] kinds = [.. KindSample.All.Where(static kind => kind.HasSlots)];
        await using var cluster = new KindCluster(kinds, Two) { Shards = 2 };
        await cluster.CreateAsync(replicas: 1);
        var alarm = new ByteWriter();
        new KvCommand.Alarm(Raise: true, Member: 0, KvAlarmType.Corrupt).Encode(alarm);
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        foreach (KindSample kind in kinds)
        {
            ShardId other = OtherShard(kind);
            await Eventually.HoldsAsync(async () =>
            {
                await cluster.PlaceAsync((other, "b"));
                ProposeResult raised = await cluster.NodeOf("b").ProposeAsync(other, alarm.WrittenMemory, Stop);
                Assert.Equal(RequestOutcome.Done, raised.Outcome);
            });
            await ExpectAsync(kind, isRaised: true);
            await Eventually.HoldsAsync(() => cluster.RunAsync($"alarm disarm --keyspace {kind.Name}"));
            await ExpectAsync(kind, isRaised: false);
        }

        Task ExpectAsync(KindSample kind, bool isRaised) => Eventually.HoldsAsync(async () =>
        {
            string listed = await cluster.RunAsync($"alarm list --keyspace {kind.Name}");
            Assert.Equal(isRaised, listed.Contains("CORRUPT", StringComparison.Ordinal));
            string holder = Assert.Single(Two, member => cluster.NodeOf(member).CanServe(OtherShard(kind)));
            using HttpResponseMessage health =
                await http.GetAsync(new Uri($"{cluster.ClientUrl(holder)}/keyspaces/{kind.Name}/health"), Stop);
            Assert.Equal(isRaised, !health.IsSuccessStatusCode);
            string failing = $"check=\"alarm\",keyspace=\"{kind.Name}\"}} 1";
            Assert.Equal(isRaised, (await cluster.MetricsAsync(holder)).Contains(failing, StringComparison.Ordinal));
        });

        ShardId OtherShard(KindSample kind)
        {
            Keyspace keyspace = cluster.NodeOf("a").Keyspaces.Find(kind.Name)!;
            return keyspace.Shards.First(shard => shard != keyspace.Shard);
        }
    }
}
