using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Transactions;

/// <summary>What the parts of one request read, store and refuse. Single quotes stand for double quotes.</summary>
public sealed class PartRuleTests(PartRuleTests.Member member) : IClassFixture<PartRuleTests.Member>
{
    private const string TraceId = "4bf92f3577b34da6a3ce929d0e0e4736";
    private const string SpanId = "00f067aa0ba902b7";

    [Theory]
    [InlineData("default")]
    [InlineData("redis")]
    [InlineData("dynamodb")]
    public async Task A_read_after_a_write_returns_the_written_state_or_is_refused(string keyspace)
    {
        var random = new Prng(78);
        string?[] stored = new string?[4];
        int commits = 0;
        for (int round = 0; round < 60; round++)
        {
            string?[] model = [.. stored];
            (List<string> operations, List<(int Position, string? Value)> reads, HashSet<int> written) = ([], [], []);
            bool reusesKey = false;
            for (int left = 1 + random.Below(4); left > 0; left--)
            {
                (int key, int action) = (random.Below(model.Length), random.Below(4));
                reusesKey |= written.Contains(key);
                if (action < 2) { reads.Add((operations.Count, model[key])); }
                else
                {
                    model[key] = action == 2 ? $"v{round}.{left}" : null;
                    written.Add(key);
                }

                operations.Add(Operation(keyspace, $"model{key}", isRead: action < 2, model[key]));
            }

            JsonNode answer = await member.PostAsync(keyspace, string.Join(',', operations));
            bool isRefused = reusesKey && keyspace != "redis";
            Assert.Equal(isRefused ? "invalid" : null, (string?)answer["error"]?["code"]);
            if (isRefused) { continue; }
            Assert.All(reads, read => Assert.Equal(read.Value, ValueOf(answer, read.Position)));
            (stored, commits) = (model, commits + 1);
        }

        Assert.InRange(commits, 30, 60);
    }

    [Theory]
    [InlineData("default", "put", "get")]
    [InlineData("redis", "SET", "GET")]
    public async Task A_value_can_be_any_JSON_but_a_key_cannot(string keyspace, string put, string get)
    {
        await member.PostAsync(keyspace, $"['{put}','a',{{ 'n': [1.0, true] }}],['{put}','b',false]");
        JsonNode answer = await member.PostAsync(keyspace, $"['{get}','a'],['{get}','b']");
        Assert.Equal(("""{"n":[1.0,true]}""", "false"), (ValueOf(answer, 0), ValueOf(answer, 1)));
        Assert.Contains(
            "A key or a name must be", ErrorOf(await member.PostAsync(keyspace, $"['{get}',['a','b']]")),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'put',{'Item':{'p':{'N':'1'},'s':{'S':'s'}}", "Type mismatch for key p")]
    [InlineData("'put',{'Item':{KEY,'v':{'S':'LONG'},'w':{'S':'LONG'}}", "Item size has exceeded")]
    [InlineData("'put',{'Item':{KEY,'i':{'N':'1'}}", "Type mismatch for Index Key i")]
    [InlineData("'update',{'Key':{KEY},SET i = :v':{'N':'1'}}", "Type mismatch for Index Key i")]
    [InlineData("'update',{'Key':{KEY},SET s = :v':{'S':'1'}}", "is part of the key")]
    [InlineData("'update',{'Key':{KEY},SET v = :v, w = :v':{'S':'LONG'}}", "exceeded the maximum allowed size")]
    public async Task An_item_obeys_the_rules_of_its_table(string operation, string reason) => Assert.Contains(
        reason, ErrorOf(await member.PostAsync("dynamodb", Expand(operation))), StringComparison.Ordinal);

    [Fact]
    public async Task Each_use_of_a_placeholder_counts_for_the_size_of_a_part()
    {
        string update = Expand("'update',{'Key':{KEY},SET a = :v, b = :v, c = :v, d = :v, e = :v':{'S':'LONG'}}");
        Assert.StartsWith(
            "too-large The items and expression values exceed 4 MiB",
            ErrorOf(await member.PostAsync("dynamodb", $"{update},{update},{update}")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unsampled", $"00-{TraceId}-{SpanId}-00", $"^00-{TraceId}-{SpanId}-00 a=b$")]
    [InlineData("sampled", $"00-{TraceId}-{SpanId}-01", $"^00-{TraceId}-(?!{SpanId})[0-9a-f]{{16}}-01 a=b$")]
    [InlineData("malformed", "00-x", "^ $")]
    public async Task A_consumer_continues_the_trace_of_the_first_request(string queue, string parent, string expected)
    {
        await member.SqsAsync("CreateQueue", $"{{'QueueName':'{queue}'}}");
        string publish = $"['publish','','{queue}',{{'order': 1}}]";
        await member.PostAsync("amqp", publish, id: queue, ("traceparent", parent), ("tracestate", "a=b"));
        Assert.True((bool?)(await member.PostAsync("amqp", publish, id: queue))["repeated"]);

        JsonNode received = await member.SqsAsync(
            "ReceiveMessage", $"{{'QueueUrl':'http://q/000000000000/{queue}','MessageAttributeNames':['All']}}");
        JsonNode message = received["Messages"]![0]!;
        JsonNode? fields = message["MessageAttributes"];
        Assert.Equal("""{"order":1}""", (string?)message["Body"]);
        Assert.Matches(expected, $"{fields?["traceparent"]?["StringValue"]} {fields?["tracestate"]?["StringValue"]}");
    }

    private static string Operation(string keyspace, string key, bool isRead, string? value)
    {
        string names = $"'p':{{'S':'{key}'}},'s':{{'S':'s'}}";
        return (keyspace, isRead, value) switch
        {
            ("dynamodb", true, _) => $"['get',{{'TableName':'items','Key':{{{names}}}}}]",
            ("dynamodb", _, null) => $"['delete',{{'TableName':'items','Key':{{{names}}}}}]",
            ("dynamodb", _, _) => $"['put',{{'TableName':'items','Item':{{{names},'value':{{'S':'{value}'}}}}}}]",
            (_, true, _) => $"['get','{key}']",
            (_, _, null) => $"['{(keyspace == "redis" ? "del" : "delete")}','{key}']",
            _ => $"['{(keyspace == "redis" ? "set" : "put")}','{key}','{value}']",
        };
    }

    private static string Expand(string operation) => $"[{operation},'TableName':'items'}}]"
        .Replace("KEY", "'p':{'S':'p'},'s':{'S':'s'}", StringComparison.Ordinal)
        .Replace(",SET", ",'UpdateExpression':'SET", StringComparison.Ordinal)
        .Replace(":v':", ":v','ExpressionAttributeValues':{':v':", StringComparison.Ordinal)
        .Replace("LONG", new('a', 300_000), StringComparison.Ordinal);

    private static string ErrorOf(JsonNode answer) => $"{answer["error"]?["code"]} {answer["error"]?["message"]}";

    private static string? ValueOf(JsonNode answer, int position)
    {
        JsonNode? result = answer["parts"]![0]!["results"]![position];
        JsonNode? value = result is JsonObject ? result["value"] : result;
        return (string?)(value is JsonObject ? value["S"] : value);
    }

    /// <summary>One member that traces requests, with a table that has an index.</summary>
    public sealed class Member : IAsyncLifetime
    {
        private static readonly KindSample[] Kinds =
            [.. KindSample.All.Where(static kind => kind.Name is "redis" or "amqp" or "dynamodb")];

        private readonly HttpClient _http = new() { Timeout = Eventually.Deadline };
        private readonly KindCluster _cluster = new(Kinds, "a")
        {
            Shards = 2,
            Settings = [(SettingKeys.EnableTraces, "true"), (SettingKeys.TraceAddress, "none")],
        };

        public async ValueTask InitializeAsync()
        {
            await _cluster.CreateAsync();
            using KindConnection tables = _cluster.Connect(Kind("dynamodb"), "a");
            await Eventually.HoldsAsync(() => tables.DemandAsync(
                "CreateTable",
                $"{{'TableName':'items',{DynamoDbSample.Schema[..^1]},{{'AttributeName':'i','AttributeType':'S'}}],"
                + "'GlobalSecondaryIndexes':[{'IndexName':'byI','Projection':{'ProjectionType':'ALL'},"
                + "'KeySchema':[{'AttributeName':'i','KeyType':'HASH'}]}]}"));
            await Eventually.HoldsAsync(() => SqsAsync("ListQueues", "{}"));
        }

        public ValueTask DisposeAsync()
        {
            _http.Dispose();
            return _cluster.DisposeAsync();
        }

        internal Task<JsonNode> PostAsync(
            string keyspace, string operations, string? id = null, params (string, string)[] headers) => SendAsync(
            $"{_cluster.ClientUrl("a")}/v1/transactions",
            $"{{'id':'{id ?? $"{Guid.NewGuid()}"}','parts':[{{'keyspace':'{keyspace}','then':[{operations}]}}]}}",
            headers);

        internal async Task<JsonNode> SqsAsync(string action, string json)
        {
            string url = _cluster.UrlOf(Kind("amqp"), "a").Replace("amqp:", "http:", StringComparison.Ordinal);
            JsonNode answer = await SendAsync(url, json, ("X-Amz-Target", $"AmazonSQS.{action}"));
            Assert.True(answer["__type"] is null, $"{answer}");
            return answer;
        }

        private static KindSample Kind(string name) => Kinds.Single(kind => kind.Name == name);

        private async Task<JsonNode> SendAsync(string url, string json, params (string, string)[] headers)
        {
            JsonNode answer = null!;
            await Eventually.TrueAsync(async () =>
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, url);
                request.Content = new StringContent(json.Replace('\'', '"'), null, "application/x-amz-json-1.0");
                foreach ((string name, string value) in headers) { request.Headers.Add(name, value); }
                using HttpResponseMessage response = await _http.SendAsync(request);
                answer = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
                return (int)response.StatusCode is not (429 or 503); // Both ask the client to send the request again.
            });
            return answer;
        }
    }
}
