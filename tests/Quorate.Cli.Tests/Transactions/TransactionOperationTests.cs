using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Traces;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Settings;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Cli.Tests.Transactions;

/// <summary>Deleting keyspaces, ending transactions by hand, metrics and traces, on whole servers.</summary>
[Trait("Category", "Long")]
public sealed class TransactionOperationTests
{
    private static readonly AttemptId First = new(0xABC, 1);
    private static readonly AttemptId Second = new(0xABC, 2);

    [Fact]
    public async Task A_deletion_completes_the_commits_of_its_keyspace_and_can_be_taken_back()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        await Task.WhenAll(cluster.AddAsync("first"), cluster.AddAsync("second"));

        // A driver that dies after the commit. If recovery aborted the part before, it begins again.
        ulong sequence = 0;
        await Eventually.TrueAsync(
            async () =>
            {
                var attempt = new AttemptId(0xABC, ++sequence);
                TransactionReply vote = await cluster.ApplyAsync(
                    ShardId.First, new Prepare(attempt, 1, cluster.ShardOf("first"), OperatedCluster.Put("kept")));
                var decide = new Decide(attempt, 1, OperatedCluster.Put("k"))
                {
                    Participants = [new(ShardId.First, vote.PreparedIn)],
                };
                return (await cluster.NodeOf("a").SendAsync(cluster.ShardOf("first"), decide)).Status == default;
            },
            "a commit");
        await Eventually.HoldsAsync(() => cluster.RunAsync("keyspace delete first --yes"));
        Assert.Equal("kept\nyes\n", await cluster.RunAsync("kv get kept"));

        // A member that dies after it has closed the gate.
        await cluster.ApplyAsync(cluster.ShardOf("second"), new CloseGate(5, GateLevel.Decide) { IsPermanent = true });
        Assert.Contains(
            "transaction reopen second", await cluster.RunAsync("transaction list"), StringComparison.Ordinal);
        await cluster.RunAsync("kv put plain 1 --keyspace second");
        await Eventually.HoldsAsync(() => cluster.RunAsync("transaction reopen second"));
        using var http = new HttpClient();
        Assert.Equal(HttpStatusCode.OK, await cluster.CommitAsync(http, ("second", "k", 1), ("default", "k", 1)));
    }

    [Fact]
    public async Task Operators_see_and_end_the_transactions_of_a_lost_shard()
    {
        KindSample etcd = KindSample.All.Single(static kind => kind.Name == "etcd");
        await using var cluster = new KindCluster([etcd], "a", "b", "c");
        string audit = cluster.PathOf("audit.log");
        cluster.Settings = [(SettingKeys.AuditLog, audit)];
        await cluster.CreateAsync(replicas: 1);
        if (await cluster.OnlyHolderAsync(etcd) == "a") { await cluster.MoveAwayAsync(etcd, "a"); }
        await cluster.AddAsync("team");
        (ShardId lost, ShardId team) = (cluster.ShardOf("etcd"), cluster.ShardOf("team"));
        await cluster.StopAsync(await cluster.OnlyHolderAsync(etcd));

        await cluster.ApplyAsync(ShardId.First, new Prepare(First, 1, lost, OperatedCluster.Put("committed")));
        await cluster.ApplyAsync(ShardId.First, new Prepare(Second, 1, lost, OperatedCluster.Put("aborted")));
        await cluster.ApplyAsync(
            team, new Decide(new(0xDEF, 1), 1, OperatedCluster.Put("k")) { Participants = [new(lost, new(7))] });
        await Eventually.HoldsAsync(async () =>
        {
            (int code, string list) = await cluster.TryRunAsync("transaction list");
            Assert.Equal(10, code);
            Assert.Matches($@"default +1 +{First} +{lost.Value} \(etcd\) +[0-9.]+s +1\n", list);
            Assert.Matches($"team +{team.Value} +0000000000000def-1 +{lost.Value} ", list);
            Assert.Contains($"No replica of shard {lost.Value} of keyspace etcd", list, StringComparison.Ordinal);
        });
        JsonNode json = JsonNode.Parse((await cluster.TryRunAsync("transaction list --format json")).Output)!;
        Assert.Equal($"{First}", (string?)json["shards"]![0]!["parts"]![0]!["attempt"]);

        Assert.Equal(2, (await cluster.TryRunAsync($"transaction settle {First}")).Code);
        Assert.Contains(
            "Warning", await cluster.RunAsync($"transaction settle {First} --commit"), StringComparison.Ordinal);
        await cluster.RunAsync($"transaction settle {Second} --abort");
        Assert.Equal(3, (await cluster.TryRunAsync($"transaction settle {Second} --abort")).Code);
        Assert.Equal("committed\nyes\n", await cluster.RunAsync("kv get committed"));
        Assert.DoesNotContain("yes", (await cluster.TryRunAsync("kv get aborted")).Output, StringComparison.Ordinal);
        await Eventually.HoldsAsync(() =>
            Assert.Matches($"transaction-settle.*{First}.*commit", File.ReadAllText(audit)));

        // The commit record of team has a participant that cannot confirm it. A refused deletion opens its gates.
        (int refused, string reason) = await cluster.TryRunAsync("keyspace delete team --yes");
        Assert.True(refused == 3 && reason.Contains("--force", StringComparison.Ordinal), reason);
        await cluster.ApplyAsync(team, new Decide(new(0xDEF, 2), 1, OperatedCluster.Put("k")));
        await cluster.RunAsync("keyspace delete team --yes --force", "keyspace delete etcd --yes");
    }

    [Fact]
    public async Task Settling_by_hand_is_refused_while_the_coordinator_answers()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        await cluster.AddAsync("team");

        // Recovery may end a part before the command arrives.
        ulong sequence = 0;
        await Eventually.HoldsAsync(async () =>
        {
            var attempt = new AttemptId(0xABC, ++sequence);
            await cluster.ApplyAsync(
                ShardId.First, new Prepare(attempt, 1, cluster.ShardOf("team"), OperatedCluster.Put($"k{sequence}")));
            (int code, string output) = await cluster.TryRunAsync($"transaction settle {attempt} --commit");
            Assert.True(code == 3 && output.Contains("can still answer", StringComparison.Ordinal), output);
            await cluster.RunAsync($"transaction settle {attempt} --commit --force");
            Assert.EndsWith("yes\n", await cluster.RunAsync($"kv get k{sequence}"), StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task Transactions_are_counted_and_traced()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        await cluster.AddAsync("team");
        using var http = new HttpClient();
        Assert.Equal(HttpStatusCode.OK, await cluster.CommitAsync(http, ("default", "k", 1), ("team", "k", 1)));
        string metrics = await cluster.MetricsAsync("a");
        Assert.Contains("quorate_transactions_total{outcome=\"committed\"} 1\n", metrics, StringComparison.Ordinal);
        Assert.Contains("quorate_transaction_duration_seconds_count 1\n", metrics, StringComparison.Ordinal);
        Assert.DoesNotContain("\"transactions\"", metrics, StringComparison.Ordinal); // The door has no clients.

        // No member knows this coordinator, so the part stays.
        await cluster.ApplyAsync(cluster.ShardOf("team"), new Prepare(First, 1, new(999), OperatedCluster.Put("s")));
        await cluster.AwaitMetricAsync("a", "quorate_transaction_locks{keyspace=\"team\"} 1");

        var exported = new ConcurrentQueue<RequestTrace>();
        await using var traces = new RequestTraces(
            cluster.NodeOf("a"), static () => [new ReportedNode("a", null) { IsSelf = true }],
            static (_, _) => default, samplesPerMillion: 0,
            some =>
            {
                foreach (RequestTrace one in some) { exported.Enqueue(one); }
                return Task.CompletedTask;
            });
        traces.Start();
        var meter = new TransactionMeter { Traces = traces };
        var driver = new TransactionDriver(cluster.NodeOf("a"), DoorScheduler.Pool) { Meter = meter };
        var request = new TransactionRequest(() => new(new TransactionPlan(
            [.. ((ShardId[])[ShardId.First, cluster.ShardOf("team")]).Select(static shard =>
                new PlannedPart(shard, OperatedCluster.Put("t")) { Rank = PartRank.Preferred })])));
        await driver.RunAsync(request with { AwaitsRevisions = true });
        string announced = "";
        await driver.RunAsync(request with
        {
            TraceParent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
            OnTraced = span => announced = $"{span.SpanId}",
        });
        await Eventually.HoldsAsync(() => Assert.Single(exported));
        RequestTrace trace = exported.Single();
        Assert.Equal("4bf92f3577b34da6a3ce929d0e0e4736", trace.Id.ToHexString());
        byte[] sent = OtlpMessage.Write([trace], new("service", "instance", "version"));
        Assert.True(sent.AsSpan().IndexOf(Convert.FromHexString(announced)) > 0);
        Assert.Equal(
            ["transaction", "prepare team", "decide default", "settle team"],
            trace.Parts.Select(static part => part.Name).Distinct());
    }
}
