using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli.Tests.Kinds;
using Quorate.Cli.Tests.Transactions;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Cli.Tests.Dashboard;

/// <summary>The Transactions page.</summary>
public sealed partial class ConsoleTenantTests
{
    // A keyspace, a false condition, and the title of its key.
    private static readonly (string Keyspace, string Condition, string Title)[] Conflicts =
    [
        ("rival-keys", "{'key':'rival-key','value':'1'}", "rival-key"),
        ("redis", "{'read':['GET','calm'],'equals':null},{'read':['GET','rival-cart'],'equals':1}", "rival-cart"),
        (
            "kafka", "{'group':'rival-group','topic':'rival-topic','partition':0,'offset':7}",
            "offset of group rival-group in topic rival-topic, partition 0"),
        (
            "dynamodb",
            "{'TableName':'rival-table','Key':{'p':{'S':'a\\u0000b'},'s':{'S':'é'}},"
            + "'ConditionExpression':'attribute_exists(p)'}",
            "table rival-table, p = a\0b, s = é"),
    ];

    // Conflicts are forgotten and parts are settled after a while, so each try causes them again.
    private static async Task CheckTransactionsAsync(RightsCluster rights, HttpClient root, HttpClient tenant)
    {
        using HttpClient reader = await LoginAsync(rights, await rights.AddUserAsync("read redis", "read default"));
        using var http = new HttpClient { BaseAddress = new(rights.Cluster.ClientUrl("a")) };
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("rival:secret"u8));
        await Eventually.HoldsAsync(async () =>
        {
            foreach ((string keyspace, string condition, _) in Conflicts)
            {
                // Only the log counts false conditions, and the key sends a request there that writes nothing.
                string body = $"{{'idempotencyKey':'k','parts':[{{'keyspace':'{keyspace}','if':[{condition}]}}]}}"
                    .Replace('\'', '"');
                Assert.Equal(HttpStatusCode.Conflict, (await AskAsync(http, "v1/transactions", body)).Status);
            }

            Assert.Equal(Conflicts.Select(static one => $"{one.Keyspace}: {one.Title}").Order(), await KeysAsync(root));
            Assert.Equal(["dynamodb: hidden", "kafka: hidden", "redis: hidden"], await KeysAsync(tenant));
            Assert.Equal(["redis: rival-cart"], await KeysAsync(reader));
        });
        Assert.DoesNotContain(
            "rival-cart", await rights.Cluster.MetricsAsync("a", RightsCluster.Root), StringComparison.Ordinal);
        Assert.DoesNotContain("rival-cart", (await AskAsync(root, "state", null)).Text, StringComparison.Ordinal);

        ulong sequence = 0;
        await Eventually.HoldsAsync(async () =>
        {
            var attempt = new AttemptId(0xABC, ++sequence);
            ShardId coordinator = rights.Cluster.ShardOf("rival-keys");
            ReadOnlyMemory<byte> part = KvPart.Encode([], [], new(KvCredential.Member, "", 0));
            var prepare = new TransactionCommand.Prepare(attempt, 1, coordinator, part);
            await rights.Cluster.ApplyAsync(ShardId.First, prepare);
            Assert.Equal("rival-keys", (string?)(await OpenAsync(root))["coordinator"]);
            Assert.Null((await OpenAsync(tenant))["coordinator"]);

            async Task<JsonNode> OpenAsync(HttpClient session) =>
                Assert.Single(await ListAsync(session, "open"), one => (string?)one!["attempt"] == $"{attempt}")!;
        });

        static async Task<JsonArray> ListAsync(HttpClient session, string list) =>
            JsonNode.Parse((await AskAsync(session, "transactions", null)).Text)![list]!.AsArray();

        static async Task<IEnumerable<string>> KeysAsync(HttpClient session) =>
            (await ListAsync(session, "contended")).Select(static one => $"{one!["keyspace"]}: {TitleOf(one)}").Order();

        static string TitleOf(JsonNode key) =>
            (string?)key["key64"] is { } text ? Encoding.UTF8.GetString(Convert.FromBase64String(text)) : "hidden";
    }
}
