using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;

namespace Quorate.Amqp.Tests.Management;

/// <summary>RabbitMQ's management API on simulated time. The samples use ' for ".</summary>
public sealed class ApiTests : IDisposable
{
    private const string Publish = "exchanges/%2F/amq.default/publish";
    private const string Message = "{'routing_key':'q','payload':'a','payload_encoding':";

    private readonly TestDoor _door = new();

    public ApiTests() => _door.Change(static queues => queues.Declare("q"));

    public void Dispose() => _door.Dispose();

    [Fact]
    public void KEDA_gets_the_rates_from_a_member_that_has_not_seen_the_traffic()
    {
        _door.InstallSnapshot(static queues =>
        {
            for (int second = 0; second < 12; second++)
            {
                queues.Send("q", "a", "b", "c");
                Entry taken = ReceiptOperations.Received(queues.Run(batch => batch.Receive("q", 2, 600_000)))[0];
                queues.Run(batch => batch.DeleteReceived("q", taken.Receipt));
                queues.Pass(1000);
            }
        });

        Assert.Equal("36 3 2 1", Rates(Get("queues/%2F/q")));
        Assert.Equal("36 3 2 1", Rates(Get("overview")));
        Assert.Equal(
            "36 3 2 1",
            Rates(Get("queues?page=1&use_regex=true&pagination=false&name=%5Eq&page_size=9")["items"]![0]!));
        _door.Run(10_000);
        Assert.Equal("36 0 0 0", Rates(Get("queues/%2F/q")));

        static string Rates(JsonNode of) => $"{of["message_stats"]!["publish"]} " + string.Join(
            ' ', ((string[])["publish", "deliver_get", "ack"]).Select(
                name => of["message_stats"]![$"{name}_details"]!["rate"]));
    }

    [Fact]
    public void A_list_is_sorted_before_it_is_paged_and_has_only_the_wanted_columns()
    {
        _door.Change(static queues =>
        {
            foreach (int count in (int[])[9, 10, 2])
            {
                queues.Declare($"n{count}");
                queues.Send($"n{count}", [.. Enumerable.Repeat("m", count)]);
            }
        });

        JsonNode page = Get(
            "queues?page=1&page_size=2&name=n&sort=message_stats.publish&sort_reverse=true"
            + "&columns=name,message_stats.ack");

        Assert.Equal(
            "[{'name':'n10','message_stats':{'ack':0}},{'name':'n9','message_stats':{'ack':0}}]", Text(page["items"]));
        Assert.Equal("2 3 4", $"{page["page_count"]} {page["filtered_count"]} {page["total_count"]}");
        Assert.Equal("[]", Text(Get("queues?page=2147483647")["items"]));
    }

    [Fact]
    public void Exchanges_and_bindings_are_declared_listed_and_deleted()
    {
        const string Bindings = "bindings/%2F/e/e/q/q";
        Assert.Equal(201, Call("PUT", "exchanges/%2F/e", "{'type':'topic','durable':'false'}").Status);
        Assert.Equal(204, Call("PUT", "exchanges/%2F/e", "{'type':'topic','durable':false}").Status);
        Assert.Equal("{'type':'topic','durable':false}", Text(Get("exchanges/%2F/e?columns=type,durable")));
        foreach (string body in (string[])["{}", "{'routing_key':'~'}", "{'routing_key':'#'}", "{'arguments':{'a':1}}"])
        {
            Assert.Equal(201, Call("POST", Bindings, body).Status);
        }

        Assert.Equal(5, Get("queues/%2F/q/bindings").AsArray().Count);
        Assert.Equal(400, Call("DELETE", "exchanges/%2F/e?if-unused=true").Status);
        foreach (JsonNode? binding in Get("exchanges/%2F/e/bindings/source").AsArray())
        {
            string key = Uri.EscapeDataString($"{binding!["properties_key"]}");
            Assert.Equal(204, Call("DELETE", $"{Bindings}/{key}").Status);
        }

        Assert.Equal(204, Call("DELETE", "exchanges/%2F/e?if-unused=true").Status);
        Assert.Equal(404, Call("DELETE", "exchanges/%2F/e").Status);
    }

    [Theory]
    [InlineData("ack_requeue_true", "a b", "")]
    [InlineData("ack_requeue_false", "b", "")]
    [InlineData("reject_requeue_false", "b", "a")]
    public void Get_settles_a_message_as_its_mode_says(string mode, string left, string dead)
    {
        const string Properties = "{'priority':3,'timestamp':7,'type':'t','headers':{'h':[1]}}";
        Call("PUT", "queues/%2F/work", "{'arguments':{'x-dead-letter-exchange':'','x-dead-letter-routing-key':'q'}}");
        const string Body = "{'routing_key':'work','payload':'YQ==','payload_encoding':'base64','properties':";
        Assert.Equal("{'routed':true}", Text(Call("POST", Publish, Body + Properties + "}").Body));
        _door.Change(static queues => queues.Send("work", "b"));

        JsonNode got = Call("POST", "queues/%2F/work/get", $"{{'count':'1','ackmode':'{mode}'}}").Body![0]!;

        Assert.Equal($"a 1 {Properties}", $"{got["payload"]} {got["message_count"]} {Text(got["properties"])}");
        _door.Run(60_000);
        Assert.Equal((left, dead), (_door.Queues.Ready("work"), _door.Queues.Ready("q")));
        Assert.Equal(400, Call("DELETE", "queues/%2F/work?if-empty=true").Status);
        Assert.Equal(204, Call("DELETE", "queues/%2F/work/contents").Status);
        Assert.Equal(204, Call("DELETE", "queues/%2F/work?if-empty=true").Status);
    }

    [Fact]
    public void Closing_the_connection_of_another_member_returns_its_messages()
    {
        _door.Change(static queues =>
        {
            queues.Connect(member: 2).Consume("q");
            queues.Send("q", "a");
        });
        string name = $"{Get("consumers")[0]!["channel_details"]!["connection_name"]}";

        Assert.Equal(204, Call("DELETE", $"connections/{Uri.EscapeDataString(name)}").Status);

        Assert.Equal(("[]", "a"), (Text(Get("connections")), _door.Queues.Ready("q")));
    }

    [Fact]
    public void At_the_quota_the_aliveness_test_fails_and_an_equal_declare_succeeds()
    {
        Assert.Equal("{'status':'ok'}", Text(Get("aliveness-test/%2F")));
        _door.IsOverQuota = true;
        (int status, JsonNode? body) = Call("GET", "aliveness-test/%2F");
        Assert.Equal((503, "failed"), (status, $"{body!["status"]}"));
        Assert.Equal(204, Call("PUT", "queues/%2F/q", "{}").Status);
    }

    [Fact]
    public void NServiceBus_lifts_the_default_delivery_limit_of_its_queue()
    {
        const string Policy = "{'pattern':'a.b','apply-to':'quorum_queues','definition':{'delivery-limit':-1}}";
        Call("PUT", "queues/%2F/a.b", "{'arguments':{'x-queue-type':'quorum'}}");
        Assert.Equal("20", Text(Get("queues/%2F/a.b")["delivery_limit"]));

        Assert.Equal(201, Call("PUT", "policies/%2F/nsb.a.b.delivery-limit", Policy).Status);

        _door.Change(static queues => queues.Declare("a.b", ("x-queue-type", "quorum")));
        Assert.Equal(
            "{'effective_policy_definition':{'delivery-limit':-1}}",
            Text(Get("queues/%2F/a.b?columns=effective_policy_definition,delivery_limit")));
    }

    [Theory]
    [InlineData("PUT", "policies/%2F/p", "{'pattern':'','definition':{'max-length':1,'federation-upstream':'u'}}")]
    [InlineData("PUT", "policies/%2F/p", "{'pattern':'','definition':{'max-length':-1}}")]
    [InlineData("PUT", "policies/%2F/p", "{'pattern':'','definition':{'dead-letter-strategy':1}}")]
    [InlineData("PUT", "policies/%2F/p", "{'pattern':'','definition':{}}")]
    [InlineData("PUT", "policies/%2F/p", "{'pattern':'(','definition':{'max-length':1}}")]
    [InlineData("PUT", "policies/%2F/p", "{'pattern':'','apply-to':'some','definition':{'max-length':1}}")]
    [InlineData("PUT", "vhosts/v", "{'default_queue_type':'quorum'}")]
    [InlineData("PUT", "queues/%2F/q", "{'durable':false}")]
    [InlineData("PUT", "queues/%2F/n", "{'durable':'maybe'}")]
    [InlineData("PUT", "queues/%2F/n", "{'arguments':7}")]
    [InlineData("PUT", "queues/%2F/n", "{")]
    [InlineData("PUT", "exchanges/%2F/n", "")]
    [InlineData("POST", "queues/%2F/q/get", "{'count':-1,'ackmode':'ack_requeue_true'}")]
    [InlineData("POST", Publish, Message + "'base64'}")]
    [InlineData("POST", Publish, Message + "'string','properties':{'priority':256}}")]
    [InlineData("POST", Publish, Message + "'string','properties':{'color':'red'}}")]
    public void What_cannot_take_effect_is_refused(string method, string path, string body) =>
        Assert.Equal(400, Call(method, path, body).Status);

    [Fact]
    public void A_queue_whose_dead_letters_wait_is_not_empty()
    {
        _door.Change(static queues =>
        {
            queues.Declare(
                "w", ("x-queue-type", "quorum"), ("x-dead-letter-strategy", "at-least-once"), ("x-message-ttl", 0),
                ("x-dead-letter-exchange", "missing"));
            queues.Send("w", "a");
        });

        Assert.Equal("{'messages_dlx':1,'messages':1}", Text(Get("queues/%2F/w?columns=messages,messages_dlx")));
        Assert.Equal(400, Call("DELETE", "queues/%2F/w?if-empty=true").Status);
    }

    [Fact]
    public void The_trace_exchange_is_found_and_a_backup_of_its_binding_needs_this_release()
    {
        Assert.Equal(200, Call("GET", "exchanges/%2F/amq.rabbitmq.trace").Status);
        Assert.Equal(201, Call("POST", "bindings/%2F/e/amq.rabbitmq.trace/q/q", "{}").Status);
        (byte[] key, byte[] value) = _door.Queues.Store.Records.Single(row => row.Key[0] == (byte)RowKind.Binding);
        Assert.Equal(FeatureLevel.FifthRelease, DumpedRows.LevelOf(key, value));
    }

    [Fact]
    public void Only_the_calls_with_messages_obey_the_limits_of_the_keyspace()
    {
        _door.Keyspaces = _door.Keyspaces.WithLimits(
            _door.Keyspaces.Limits.SetItem("amqp", new(0, 1, 0, KeyspaceLimits.DefaultWeight)));
        _door.Keyspace.Throttle.Count(requests: 1000);
        Assert.Equal(503, Call("POST", Publish, Message + "'string'}").Status);
        Assert.Equal(503, Call("POST", "queues/%2F/q/get", "{'ackmode':'ack_requeue_false'}").Status);
        Assert.Equal(200, Call("GET", "queues").Status);
    }

    private static string Text(JsonNode? json) => json!.ToJsonString().Replace('"', '\'');

    private JsonNode Get(string path) => Call("GET", path).Body!;

    private (int Status, JsonNode? Body) Call(string method, string path, string body = "") =>
        HttpCall.Send(_door, $"{method} /api/{path}", body);
}
