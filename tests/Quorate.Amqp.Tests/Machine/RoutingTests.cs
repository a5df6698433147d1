using System.Text.RegularExpressions;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

public sealed class RoutingTests
{
    private readonly TestQueues _queues = new();

    [Fact]
    public void Topic_patterns_match_as_their_regular_expressions_do()
    {
        var random = new Prng(1);
        string Key(params string[] words) =>
            string.Join('.', Enumerable.Range(0, random.Below(5)).Select(_ => words[random.Below(words.Length)]));

        string[] patterns = [.. Enumerable.Range(0, 60).Select(_ => Key("a", "b", "*", "#", "")).Distinct()];
        foreach (string pattern in patterns) { Bind("amq.topic", $"q{pattern}", pattern); }
        foreach (string key in Enumerable.Range(0, 100).Select(_ => Key("a", "b", "")))
        {
            _queues.Run(batch => Publish(batch, "amq.topic", key, "m"));
            foreach (string pattern in patterns)
            {
                string expression = string.Concat(Words(pattern).Select(
                    static word => word switch { "*" => "<[ab]*>", "#" => "(<[ab]*>)*", _ => $"<{word}>" }));
                bool matches = Regex.IsMatch(string.Concat(Words(key).Select(static w => $"<{w}>")), $"^{expression}$");
                Assert.Equal(matches ? 1 : 0, _queues.Run(batch => batch.Purge($"q{pattern}")).Numbers[0]);
            }
        }
    }

    [Fact]
    public void A_pattern_with_many_wildcards_is_no_exponential_search()
    {
        Bind("amq.topic", "q", string.Concat(Enumerable.Repeat("#.a.", 60)) + "b");
        string key = string.Concat(Enumerable.Repeat("a.", 120));
        Assert.Equal(Outcome.Unroutable, _queues.Run(batch => Publish(batch, "amq.topic", key + "c", "m")).Outcome);
        Assert.Equal(Outcome.Done, _queues.Run(batch => Publish(batch, "amq.topic", key + "b", "m")).Outcome);
    }

    [Theory]
    [InlineData("all", "both")]
    [InlineData("any", "both one")]
    [InlineData("all-with-x", "")]
    [InlineData("any-with-x", "both one x")]
    public void Headers_match_by_type_and_value(string mode, string expected)
    {
        Bind("amq.headers", "q", "", Table(("x-match", mode), ("a", 1), ("b", "2"), ("x-c", 3)));
        _queues.Run(batch =>
        {
            Publish(batch, "amq.headers", "", "both", Table(("a", 1), ("b", "2")));
            Publish(batch, "amq.headers", "", "one", Table(("a", 1), ("b", 2)));
            Publish(batch, "amq.headers", "", "x", Table(("a", "1"), ("x-c", 3)));
        });
        Assert.Equal(expected, _queues.Ready("q"));
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease - 1, "text", "bytes")]
    [InlineData(FeatureLevel.FifthRelease, "text bytes", "text bytes")]
    public void A_string_header_matches_a_byte_array(int level, string forText, string forBytes)
    {
        _queues.Level = level;
        (FieldTable text, FieldTable bytes) = (Table(("a", "x")), Table(("a", FieldValue.OfBinary("x"u8))));
        Bind("amq.headers", "text", "", text);
        Bind("amq.headers", "bytes", "", bytes);
        _queues.Run(batch =>
        {
            Publish(batch, "amq.headers", "", "text", text);
            Publish(batch, "amq.headers", "", "bytes", bytes);
            Publish(batch, "amq.headers", "", "other", Table(("a", FieldValue.OfBinary("y"u8))));
        });
        Assert.Equal((forText, forBytes), (_queues.Ready("text"), _queues.Ready("bytes")));
    }

    [Fact]
    public void The_internal_trace_exchange_appears_with_its_feature_level_and_keeps_its_bindings()
    {
        const string Trace = "amq.rabbitmq.trace";
        _queues.Level = FeatureLevel.FifthRelease - 1;
        Assert.Equal(ReplyCode.NotFound, _queues.Run(batch => batch.CheckExchange(Trace)).Code);
        _queues.Level = FeatureLevel.FifthRelease;
        Bind(Trace, "q", "#");
        _queues.Reopen();
        Assert.Equal(ReplyCode.AccessRefused, _queues.Run(batch => Publish(batch, Trace, "k", "direct")).Code);
        _queues.Run(batch => batch.Bind("amq.fanout", Trace, "", isToExchange: true));
        _queues.Run(batch => Publish(batch, "amq.fanout", "k", "routed"));
        Assert.Equal("routed", _queues.Ready("q"));
    }

    [Fact]
    public void Only_an_existing_binding_of_an_exclusive_queue_is_locked()
    {
        (TestClient owner, TestClient other) = (_queues.Connect(), _queues.Connect());
        owner.Run(batch => batch.DeclareQueue("q", Traits.Exclusive));
        owner.Run(batch => batch.Bind("amq.direct", "q", "k"));
        Assert.Equal(default, other.Run(batch => batch.Unbind("amq.direct", "q", "other")));
        Assert.Equal(ReplyCode.ResourceLocked, other.Run(batch => batch.Unbind("amq.direct", "q", "k")).Code);
    }

    [Fact]
    public void A_queue_gets_a_message_once_through_a_cycle_of_exchanges()
    {
        Bind("amq.fanout", "q", "");
        Bind("amq.direct", "q", "k");
        _queues.Run(batch =>
        {
            batch.Bind("amq.fanout", "amq.direct", "", isToExchange: true);
            batch.Bind("amq.direct", "amq.fanout", "k", isToExchange: true);
            Publish(batch, "amq.direct", "k", "m");
        });
        Assert.Equal("m", _queues.Ready("q"));
    }

    [Fact]
    public void The_alternate_exchange_gets_only_what_is_unroutable()
    {
        _queues.Run(batch => batch.DeclareExchange("x", "direct", 0, Table(("alternate-exchange", "amq.fanout"))));
        Bind("x", "known", "k");
        Bind("amq.fanout", "other", "");
        _queues.Run(batch =>
        {
            Publish(batch, "x", "k", "1");
            Publish(batch, "x", "unknown", "2");
        });
        Assert.Equal(("1", "2"), (_queues.Ready("known"), _queues.Ready("other")));
    }

    [Fact]
    public void Copies_share_one_body_which_hides_the_blind_ones()
    {
        string[] names = ["a", "b", "c"];
        foreach (string name in names) { _queues.Declare(name); }
        _queues.Run(batch => Publish(batch, "", "a", "m", Table(("CC", names[1..2]), ("BCC", names[2..]))));
        Assert.Equal(3, Assert.Single(QueueQueries.AllBodies(_queues.Store)).Holders);
        Assert.Equal("CC", Assert.Single(_queues.MessageOf(_queues.Entries("c")[0]).Properties.Headers.Fields()).Name);
        foreach (string name in names)
        {
            Assert.Equal("m", _queues.Ready(name));
            _queues.Run(batch => batch.DeleteQueue(name));
        }

        Assert.Empty(QueueQueries.AllBodies(_queues.Store));
    }

    [Fact]
    public void Auto_delete_exchanges_end_with_their_last_binding()
    {
        _queues.Run(batch =>
        {
            batch.DeclareExchange("outer", "fanout", Traits.AutoDelete);
            batch.DeclareExchange("inner", "fanout", Traits.AutoDelete);
            batch.Bind("outer", "inner", "", isToExchange: true);
        });
        Bind("inner", "q", "");
        _queues.Run(batch => batch.DeleteQueue("q"));
        Assert.DoesNotContain(QueueQueries.Exchanges(_queues.Store, "/"), static exchange => exchange.Id != 0);
        Assert.Empty(QueueQueries.Bindings(_queues.Store, "/"));
    }

    [Fact]
    public void A_second_declare_must_agree_with_the_arguments_but_not_with_the_policy()
    {
        _queues.Run(batch => batch.DeclareQueue("q", 0, Table(("x-message-ttl", 5000)), Table(("x-max-length", 1))));
        Assert.Equal(
            "inequivalent arg 'x-message-ttl' for queue 'q' in vhost '/': received none but current is the value "
            + "'5000' of type 'long'",
            _queues.Run(batch => batch.DeclareQueue("q", 0)).Text);
        Assert.True(FieldTable.TryParse([13, .. "x-message-ttls"u8, 0x13, 0x88], out FieldTable narrow));
        Assert.Equal(Outcome.Done, _queues.Run(batch => batch.DeclareQueue("q", 0, narrow)).Outcome);
        _queues.Send("q", "1", "2");
        Assert.Equal("2", _queues.Ready("q"));
    }

    private static string[] Words(string key) => key.Length == 0 ? [] : key.Split('.');

    private void Bind(string exchange, string queue, string key, FieldTable arguments = default)
    {
        _queues.Declare(queue);
        Assert.Equal(default, _queues.Run(batch => batch.Bind(exchange, queue, key, arguments)));
    }
}
