using System.Collections.Concurrent;
using System.Globalization;
using Quorate.Client;
using Quorate.Conformance.Tests.Kafka;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>
/// Transfers between an etcd keyspace and a sharded Redis keyspace on five members, each with a Kafka event, while
/// members are killed for QUORATE_FAULT_MINUTES (default: half a minute).
/// </summary>
[Trait("Category", "Long")]
public sealed class TransferKillTests(ITestOutputHelper output)
{
    private const int Accounts = 12; // The even ones are in etcd, and the odd ones in Redis.
    private const int Workers = 6;

    private readonly ConcurrentDictionary<string, bool?> _transfers = []; // Null: the outcome is unknown.
    private int _audits;

    [Fact]
    public async Task The_sum_is_constant_and_each_committed_transfer_has_one_event()
    {
        double minutes = double.Parse(
            Environment.GetEnvironmentVariable("QUORATE_FAULT_MINUTES") ?? "0.5", CultureInfo.InvariantCulture);
        using var kafka = new KafkaCluster(5, "--loops=3");
        ClusterProcesses cluster = kafka.Cluster;
        cluster.Run("keyspace create ledger --replicas 3");
        cluster.Run("keyspace create wallets --kind redis --shards 4 --replicas 3");
        Tool.Quorate(["stream", "create", "transfers", "--partitions", "3", "--endpoints", kafka.Brokers]).Succeeded();
        var options = new QuorateClientOptions { CallTimeout = TimeSpan.FromSeconds(20) };
        foreach (ServerProcess server in cluster.Servers) { options.Endpoints.Add(server.Endpoint); }
        using var client = new QuorateClient(options);

        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(minutes));
        Task[] load =
        [
            .. Enumerable.Range(0, Workers).Select(worker => TransferAsync(client, worker, end.Token)),
            AuditAsync(client, end.Token),
        ];
        int kills = await KillAsync(cluster, end.Token);
        await Task.WhenAll(load);

        long[] balances = [];
        await Eventually.TrueAsync(async () => (balances = await BalancesAsync(client)).Length > 0);
        string[][] events = [.. kafka.Kcat(null, "-C", "-t", "transfers", "-e", "-q")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split(' '))];
        long[] replayed = new long[Accounts];
        foreach (int[] change in events.Select(static words => words[1..].Select(Number).ToArray()))
        {
            replayed[change[0]] -= change[2];
            replayed[change[1]] += change[2];
        }

        int committed = _transfers.Count(static one => one.Value == true);
        output.WriteLine(
            $"{committed} committed, {_transfers.Count(static one => one.Value is null)} unknown, "
            + $"{_transfers.Count(static one => one.Value == false)} refused, {_audits} audits, {kills} kills");
        Assert.Equal(replayed, balances);
        HashSet<string> published = [.. events.Select(static words => words[0])];
        Assert.Equal(events.Length, published.Count);
        Assert.DoesNotContain(_transfers, one => one.Value is { } known && known != published.Contains(one.Key));
        Assert.True(committed > kills && _audits > 0, "too few transactions have committed");
        Assert.DoesNotContain(
            cluster.Servers,
            static server => server.Log.Contains("transaction-results-differ", StringComparison.Ordinal));
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    // Now and then two members are down, which takes the quorum of some shards.
    private static async Task<int> KillAsync(ClusterProcesses cluster, CancellationToken end)
    {
        var random = new Random(Seed: 37);
        int kills = 0;
        while (!end.IsCancellationRequested)
        {
            await RealTime.PassAsync(random.Next(2000, 5000), CancellationToken.None);
            ServerProcess[] victims =
                [.. cluster.Servers.OrderBy(_ => random.Next()).Take(random.Next(4) == 0 ? 2 : 1)];
            foreach (ServerProcess victim in victims) { victim.Kill(); }
            kills += victims.Length;
            await RealTime.PassAsync(random.Next(4000), CancellationToken.None);
            ServerProcess.StartAll(victims);
        }

        return kills;
    }

    private static async Task<long> BalanceAsync(QuorateTransaction transaction, int account) => account % 2 == 0
        ? Number((await transaction.Etcd("ledger").GetAsync($"account{account}"))?.Value.ToString() ?? "0")
        : await transaction.Redis("wallets").ReadAsync("GET", $"account{account}") is { IsNull: false } reply
            ? reply.AsInt64()
            : 0;

    private static async Task AddAsync(QuorateTransaction transaction, int account, long amount)
    {
        string balance = (await BalanceAsync(transaction, account) + amount).ToString(CultureInfo.InvariantCulture);
        if (account % 2 == 0) { transaction.Etcd("ledger").Put($"account{account}", balance); }
        else { transaction.Redis("wallets").Execute("SET", $"account{account}", balance); }
    }

    // Returns no balances if they could not be read. The Redis reads need no conditions, so they never run twice.
    private static async Task<long[]> BalancesAsync(QuorateClient client)
    {
        (long[] inEtcd, PendingResult<RedisReply>[] inRedis) = ([], []);
        IEnumerable<int> pairs = Enumerable.Range(0, Accounts / 2);
        try
        {
            await client.RunTransactionAsync(async transaction =>
            {
                inEtcd = await Task.WhenAll(pairs.Select(pair => BalanceAsync(transaction, 2 * pair)));
                inRedis = [.. pairs.Select(pair =>
                    transaction.Redis("wallets").Execute("GET", $"account{(2 * pair) + 1}"))];
            });
        }
        catch (QuorateException e) when (e is UnavailableException or OutcomeUnknownException)
        {
            return [];
        }

        return [.. inEtcd.Zip(inRedis).SelectMany(static pair =>
            (long[])[pair.First, pair.Second.Value.IsNull ? 0 : pair.Second.Value.AsInt64()])];
    }

    private async Task AuditAsync(QuorateClient client, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            long[] balances = await BalancesAsync(client);
            Assert.Equal(0, balances.Sum());
            if (balances.Length > 0) { _audits++; }
        }
    }

    private async Task TransferAsync(QuorateClient client, int worker, CancellationToken end)
    {
        var random = new Random(worker);
        for (int number = 0; !end.IsCancellationRequested; number++)
        {
            int from = random.Next(Accounts);
            int to = (from + 1 + (2 * random.Next(Accounts / 2))) % Accounts;
            (string id, int amount) = ($"{worker}-{number}", random.Next(1, 100));
            try
            {
                await client.RunTransactionAsync(
                    async transaction =>
                    {
                        await AddAsync(transaction, from, -amount);
                        await AddAsync(transaction, to, amount);
                        transaction.Kafka("kafka").Produce("transfers", id, $"{id} {from} {to} {amount}");
                    },
                    CancellationToken.None);
                _transfers[id] = true;
            }
            catch (QuorateException e) when (e is UnavailableException or OutcomeUnknownException)
            {
                _transfers[id] = e is OutcomeUnknownException ? null : false;
            }

            await RealTime.PassAsync(random.Next(100), CancellationToken.None);
        }
    }
}
