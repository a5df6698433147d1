using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Faults;
using Quorate.Conformance.Tests.Kafka;
using Quorate.Conformance.Tests.Redis;
using Quorate.Conformance.Tests.Transactions;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Two releases in one cluster: members get the new build one after the other, and clients notice nothing.</summary>
[Trait("Category", "Long")]
public sealed class UpgradeTests
{
    private const string LastKey = "z";
    private const int FewAnswers = 10;
    private const string Transaction = """
        {'id':'upgrade','parts':[{'keyspace':'redis','then':[['INCR','once']]},
          {'keyspace':'sharded','then':[['INCR','once']]}]}
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MeanPause = TimeSpan.FromMilliseconds(20);
    private static readonly Rpc<MoveLeaderRequest, MoveLeaderResponse> MoveLeader = new("etcdserverpb.Maintenance", "MoveLeader", MoveLeaderResponse.Parser);

    // Goal: from three members of the first release to three of this one, with a step back in between, clients see one linearizable store. While one member restarts the others
    // serve; in each mix all serve, whichever release leads, and find their states equal; each release fills a member of the other anew; no watch misses a revision and no lease
    // ends. What is new is done once all can do it: then, and not before, the older build says that it is too old.
    [Fact]
    [ExpectsErrors("replica-damaged")]
    public async Task Members_are_upgraded_one_after_the_other_while_clients_go_on()
    {
        string released = Release.Build(Release.First);
        using var cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-upgrade-").FullName,
            "--mem-table-bytes", "262144", "--wal-segment-bytes", "262144", "--snapshot-count", "50", "--corrupt-check-time", "1s");
        foreach (ServerProcess server in cluster.Servers) { server.Build = released; }
        cluster.StartAll();
        (ServerProcess a, ServerProcess b, ServerProcess c) = (cluster.Servers[0], cluster.Servers[1], cluster.Servers[2]);
        (a.Loops, b.Loops, c.Loops) = (3, 1, 3);

        using var journal = new Journal(cluster.DataDirectory, []);
        using QuorateClient client = cluster.Client();
        await using Lease lease = await client.Leases.GrantAsync(TimeSpan.FromSeconds(30));
        Task<ImmutableArray<long>>[] watches = [.. cluster.Servers.Select(_ => RevisionsAsync(client))];
        using var stop = new CancellationTokenSource();
        Task clients = Task.WhenAll(StartClients(cluster, journal, stop.Token));
        try
        {
            await RestartAsync(a, ServerProcess.Binary);
            await DemandWithLeadersAsync(a, b);
            await RestartAsync(b, ServerProcess.Binary);
            await DemandWithLeadersAsync(c, b);
            await RestartAsync(a, released, isFilledAnew: true);
            await DemandWithLeadersAsync(b, c);
            await RestartAsync(a, ServerProcess.Binary, isFilledAnew: true);
            Assert.All(cluster.Servers, static server => Assert.DoesNotContain("feature-level", server.Log, StringComparison.Ordinal));
            await RestartAsync(c, ServerProcess.Binary);
            foreach (ServerProcess server in cluster.Servers) { server.WaitForLog("feature-level"); }
            await DemandWithLeadersAsync(c);

            a.Stop();
            a.Build = released;
            (int code, string log) = a.StartAndFail();
            Assert.True(code != 0 && log.Contains("version 3", StringComparison.Ordinal), $"exit code {code}:\n{log}");
            a.Build = ServerProcess.Binary;
            a.Start();
            a.WaitUntilReady();
        }
        finally
        {
            await stop.CancelAsync();
            await clients;
        }

        Assert.False(lease.Lost.IsCancellationRequested, "the lease was lost");
        await Liveness.DemandAgreementAsync(cluster.Servers);
        long last = (await client.Kv.PutAsync(LastKey, "")).Revision;
        foreach (Task<ImmutableArray<long>> watch in watches)
        {
            Assert.Equal(Enumerable.Range(2, (int)last - 1).Select(static revision => (long)revision), await watch.WaitAsync(Liveness.Bound));
        }

        journal.Dispose();
        Assert.Null(journal.Registers.Judge());
        Assert.Null(journal.Store.Judge());

        // Without its tables a member gets all from the leader, which is of the other release.
        async Task RestartAsync(ServerProcess server, string build, bool isFilledAnew = false)
        {
            server.Stop();
            int life = server.Log.Length;
            int enough = journal.Acknowledged + FewAnswers;
            Eventually.True(
                () => journal.Acknowledged >= enough,
                detail: () => $"{journal.Acknowledged} answers, {enough} wanted while {server.Name} was away");
            if (isFilledAnew)
            {
                foreach (string table in Directory.GetFiles(Path.Combine(cluster.DataDirectory, server.Name), "*.sst", SearchOption.AllDirectories)) { File.Delete(table); }
            }

            server.Build = build;
            server.Start();
            server.WaitUntilReady();
            if (isFilledAnew) { server.WaitForLog("snapshot-installed", life); }
            await Liveness.DemandAsync(cluster.Servers, journal);
        }

        async Task DemandWithLeadersAsync(params ServerProcess[] leaders)
        {
            foreach (ServerProcess next in leaders)
            {
                await LeadAsync(cluster, next);
                int[] before = [.. cluster.Servers.Select(static server => server.Log.Length)];
                await Liveness.DemandAsync(cluster.Servers, journal);
                for (int i = 0; i < before.Length; i++) { cluster.Servers[i].WaitForLog("state-agreed", before[i]); }
                Assert.All(cluster.Servers, static server => Assert.DoesNotContain("state-differs", server.Log, StringComparison.Ordinal));
            }
        }
    }

    // Goal: from three members of a release to three of this build, with a step back in between, clients of all its
    // protocols make progress in every mix and lose no acknowledged write. The records of an idempotent producer stay
    // in order. No member uses this build's feature level before the last one has it. Commands across slots work
    // in every mix with the third release. After the upgrade, MGET is atomic and LMOVE works on large lists.
    // Method: a member that stops gives up every group that it leads. So the release leads this build after the first
    // restart, and this build leads the release after the third. The release serves beside members with three loops,
    // and opens the data of one of them. In the end the members have four loops, three and one.
    [Theory]
    [InlineData(Release.Fifth)]
    public async Task No_protocol_loses_a_write_while_members_of_a_release_are_upgraded(string release)
    {
        (string released, string current) = (Release.Build(release), ServerProcess.Binary);
        bool isSecond = release == Release.Second;
        (string Name, string Kind)[] further =
            isSecond ? [] : [("s3", "s3"), ("dynamodb", "dynamodb"), ("sites", "dynamodb")];
        if (release is not (Release.Second or Release.Third)) { further = [.. further, ("amqp", "amqp")]; }
        string newestLevel = $"feature-level level={FeatureLevel.Newest}";
        KindPorts[] ports = [new(further), new(further), new(further)];
        using var cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-upgrade-").FullName,
            i =>
            [
                "--mem-table-bytes", "262144", "--wal-segment-bytes", "262144", "--snapshot-count", "50",
                "--corrupt-check-time", "1s", .. ports[i].Flags,
            ]);
        foreach (ServerProcess server in cluster.Servers) { server.Build = released; }
        cluster.StartAll();
        (ServerProcess a, ServerProcess b, ServerProcess c) =
            (cluster.Servers[0], cluster.Servers[1], cluster.Servers[2]);
        (a.Loops, b.Loops, c.Loops) = (3, 3, 1);

        await CreateAsync("sharded", "--kind", "redis", "--groups", "2");
        if (!isSecond) { await CreateAsync("sites", "--kind", "dynamodb", "--sites", "3"); }

        using var journal = new Journal(cluster.DataDirectory, []);
        string brokers = string.Join(',', ports.Select(static member => member.Address("kafka")));
        using var producers = new NumberProducers(brokers, 1, pauseMilliseconds: 10);
        IPortWriter[][] writers =
        [
            .. ports.Select(member => (IPortWriter[])
            [
                new ListWriter("redis", member["redis"]),
                new ListWriter("sharded", member["sharded"]),
                .. further.Select(keyspace => IPortWriter.Of(keyspace.Kind, keyspace.Name, member[keyspace.Name])),
            ]),
        ];
        using var stop = new CancellationTokenSource();
        Task clients = Task.WhenAll(
        [
            .. StartClients(cluster, journal, stop.Token),
            .. writers.SelectMany(static all => all).Select(writer => writer.RunAsync(stop.Token)),
        ]);
        try
        {
            await DemandProgressAsync();
            await RestartAsync(a, current);
            if (!isSecond) { CrossSlotChecks.DemandTransactionAndRename(ports[0]["sharded"]); }
            await RestartAsync(b, current);
            await RestartAsync(c, released);
            await RestartAsync(a, released);
            a.Loops = 4;
            await RestartAsync(a, current);
            if (Release.LevelOf(release) < FeatureLevel.Newest)
            {
                Assert.DoesNotContain(cluster.Servers, one => one.Log.Contains(newestLevel, StringComparison.Ordinal));
            }

            if (isSecond) { await DemandRefusalsAsync(); }
            else
            {
                await DemandTransactionAsync();
                foreach (KindPorts member in ports) { CrossSlotChecks.DemandTransactionAndRename(member["sharded"]); }
            }

            await RestartAsync(c, current);
            foreach (ServerProcess server in cluster.Servers) { server.WaitForLog(newestLevel); }
            await DemandTransactionAsync();
            CrossSlotChecks.DemandTransactionAndRename(ports[2]["sharded"]);
            await CrossSlotChecks.DemandAtomicReadsAsync(ports[0]["sharded"], ports[2]["sharded"]);
            CrossSlotChecks.DemandLargeMove(ports[1]["sharded"]);
            await DemandProgressAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await clients;
        }

        producers.StopAndDemandRecords();
        foreach (IPortWriter writer in writers.SelectMany(static all => all))
        {
            foreach (KindPorts member in ports) { writer.DemandWrites(member[writer.Keyspace]); }
        }

        await Liveness.DemandAgreementAsync(cluster.Servers);
        journal.Dispose();
        Assert.Null(journal.Registers.Judge());
        Assert.Null(journal.Store.Judge());
        Assert.All(
            cluster.Servers, static one => Assert.DoesNotContain("state-differs", one.Log, StringComparison.Ordinal));

        // The cluster refuses a keyspace until every member has reported its feature level.
        Task CreateAsync(string keyspace, params string[] options) => Eventually.HoldsAsync(() =>
        {
            Tool.Quorate(["keyspace", "create", keyspace, .. options, "-e", cluster.Endpoints]);
            string keyspaces = Tool.Quorate("keyspace", "list", "-e", cluster.Endpoints).Output;
            Assert.Contains(keyspace, keyspaces, StringComparison.Ordinal);
        });

        // The transaction's id makes it commit once, also if it is sent before and after the upgrade.
        Task DemandTransactionAsync() => Eventually.HoldsAsync(async () =>
            Assert.Equal("[1] [1]", (await TransactionHttp.PostAsync(a.Endpoint, Transaction)).Summary));

        async Task DemandRefusalsAsync()
        {
            foreach (string command in (string[])["auth lock", "auth trust --keyspace redis"])
            {
                await Eventually.HoldsAsync(() => Assert.Contains(
                    $"{c.Name} runs an older version",
                    Tool.Quorate([.. command.Split(' '), "-e", a.Endpoint.ToString()]).Error,
                    StringComparison.Ordinal));
            }

            Assert.Equal("400 not-supported", (await TransactionHttp.PostAsync(a.Endpoint, Transaction)).Summary);
        }

        async Task RestartAsync(ServerProcess server, string build)
        {
            server.Stop();
            await DemandProgressAsync();
            int life = server.Log.Length;
            server.Build = build;
            server.Start();
            server.WaitUntilReady();
            await DemandProgressAsync();
            server.WaitForLog("state-agreed", life);
        }

        // Every member that runs takes writes of etcd and of each writer's keyspace, and the producer goes on.
        async Task DemandProgressAsync()
        {
            await Task.WhenAll(
            [
                Liveness.DemandAsync(cluster.Servers.Where(static server => server.IsRunning), journal),
                producers.WaitForAsync(producers.Acknowledged.Length + FewAnswers),
                .. from pair in cluster.Servers.Zip(writers)
                   where pair.First.IsRunning
                   from writer in pair.Second
                   let target = writer.Acknowledged + FewAnswers
                   select Eventually.TrueAsync(
                       () => writer.Acknowledged >= target, $"writes to {writer.Keyspace} at {pair.First.Name}"),
            ]);
        }
    }

    // The soak runs these, because members of a release need the JIT and so take much CPU time.
    [Theory]
    [InlineData(Release.Second)]
    [InlineData(Release.Third)]
    [InlineData(Release.Fourth)]
    public Task Older_releases_are_upgraded_directly(string release) =>
        No_protocol_loses_a_write_while_members_of_a_release_are_upgraded(release);

    // One client for each member: none is served by another one while its own does not.
    private static IEnumerable<Task> StartClients(ClusterProcesses cluster, Journal journal, CancellationToken stop)
    {
        var registers = new RegisterWorkload(journal);
        var store = new StoreWorkload();
        foreach (ServerProcess server in cluster.Servers)
        {
            foreach (Func<RecordedClient, Random, Task> step in new[] { registers.StepAsync, store.StepAsync })
            {
                yield return Task.Run(
                    () => RecordedClient.RunAsync(
                        journal, () => new GrpcStoreClient([server.Endpoint], Patience), step, new Random(server.ClientPort), MeanPause, stop),
                    CancellationToken.None);
            }
        }
    }

    // All revisions that a watch of everything tells, up to the one of the last key.
    private static async Task<ImmutableArray<long>> RevisionsAsync(QuorateClient client)
    {
        ImmutableArray<long>.Builder revisions = ImmutableArray.CreateBuilder<long>();
        await foreach (WatchBatch batch in client.WatchAsync(KeyRange.All, new WatchOptions { StartRevision = 1 }))
        {
            revisions.AddRange(batch.Events.Select(static change => change.Item.ModRevision).Distinct());
            if (batch.Events.Any(static change => change.Item.Key == LastKey)) { break; }
        }

        return revisions.ToImmutable();
    }

    // A leader hands over once for each time that it is asked, which a busy machine may be too slow for.
    private static async Task LeadAsync(ClusterProcesses cluster, ServerProcess next)
    {
        using var nextClient = new RpcClient([next.Endpoint]);
        StatusResponse status = await nextClient.CallAsync(Rpcs.Status, new StatusRequest(), Liveness.Bound);
        for (var watch = Stopwatch.StartNew(); ;)
        {
            ServerProcess leader = await cluster.FindLeaderAsync();
            if (leader == next) { return; }
            Assert.True(watch.Elapsed < Liveness.Bound, $"{leader.Name} does not hand over to {next.Name}:\n{leader.Log}");
            using var client = new RpcClient([leader.Endpoint]);
            try
            {
                await client.CallAsync(MoveLeader, new MoveLeaderRequest { TargetID = status.Header.MemberId }, Patience);
            }
            catch (RpcFailure)
            {
                // Another one leads, or this one still does.
            }
        }
    }
}
