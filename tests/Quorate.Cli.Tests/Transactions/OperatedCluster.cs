using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Cli.Tests.Transactions;

/// <summary>What the tests of operators' tools do to a cluster, through its member a.</summary>
internal static class OperatedCluster
{
    public static ShardId ShardOf(this KindCluster cluster, string keyspace) =>
        cluster.NodeOf("a").Keyspaces.Find(keyspace)!.Shard;

    /// <summary>Creates a keyspace, and waits until member a knows it.</summary>
    public static Task AddAsync(this KindCluster cluster, string keyspace, string options = "") =>
        Eventually.HoldsAsync(async () =>
        {
            await cluster.TryRunAsync($"keyspace create {keyspace} {options}".TrimEnd());
            Assert.NotNull(cluster.NodeOf("a").Keyspaces.Find(keyspace));
        });

    /// <summary>Puts one key into each of some etcd keyspaces, in one transaction.</summary>
    public static async Task<HttpStatusCode> CommitAsync(
        this KindCluster cluster, HttpClient http, params (string Keyspace, string Key, int Value)[] puts)
    {
        IEnumerable<JsonNode> parts = puts.Select(static put => new JsonObject
        {
            ["keyspace"] = put.Keyspace,
            ["then"] = new JsonArray(new JsonArray("put", put.Key, put.Value.ToString(CultureInfo.InvariantCulture))),
        });
        using var body = new StringContent(
            new JsonObject { ["parts"] = new JsonArray([.. parts]) }.ToJsonString(), null, "application/json");
        using HttpResponseMessage response =
            await http.PostAsync(new Uri($"{cluster.ClientUrl("a")}/v1/transactions"), body);
        return response.StatusCode;
    }

    /// <summary>A part of an etcd keyspace that puts a key.</summary>
    public static ReadOnlyMemory<byte> Put(string key) => KvPart.Encode([], [KeyValueHarness.Put(key, "yes")], null);

    /// <summary>Sends a command as a driver would, until the shard has applied it.</summary>
    public static async Task<TransactionReply> ApplyAsync(
        this KindCluster cluster, ShardId shard, TransactionCommand command)
    {
        TransactionReply reply = new(TransactionStatus.Unknown);
        await Eventually.TrueAsync(
            async () => (reply = await cluster.NodeOf("a").SendAsync(shard, command)).Status == TransactionStatus.Done,
            $"{command}", () => $"{reply}");
        return reply;
    }

    /// <summary>Waits until the metrics of a member have a line.</summary>
    public static Task AwaitMetricAsync(this KindCluster cluster, string member, string line) => Eventually.HoldsAsync(
        async () => Assert.Contains($"\n{line}\n", await cluster.MetricsAsync(member), StringComparison.Ordinal));
}
