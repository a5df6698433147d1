using System.Text.RegularExpressions;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests.Management;

/// <summary>Standing policies. The samples use ' for ".</summary>
public sealed class PolicyTests : IDisposable
{
    private readonly TestDoor _door = new();

    private TestQueues Queues => _door.Queues;

    public void Dispose() => _door.Dispose();

    [Fact]
    public void The_matching_policy_with_the_highest_priority_applies_to_present_and_later_queues()
    {
        Queues.Reopen(StepBudgets.Of(1, 1));
        Queues.Declare("a1");
        Queues.Declare("a2", ("x-queue-type", "quorum"));
        Queues.Declare("b", ("x-max-length", 2));
        Queues.Run(static to => to.CreateQueue("sqs", default));
        Assert.Equal(201, Put("all", "'pattern':'','definition':{'max-length':5}"));
        Put("z", "'pattern':'^a','priority':1,'apply-to':'classic_queues','definition':{'max-length':7}");
        Queues.Reopen();
        Queues.Declare("a1");
        Queues.Declare("a3");
        Assert.Equal([7, 5, 7, 2, long.MaxValue], Limits());
        Assert.Equal("z", (string?)HttpCall.Send(_door, "GET /api/queues/%2F/a1", "").Body!["policy"]);
        Assert.Equal("^a", (string?)HttpCall.Send(_door, "GET /api/policies/%2F/z", "").Body!["pattern"]);

        Assert.Equal(204, Put("all", "'pattern':'','definition':{'max-length':1}"));
        Assert.Equal(204, HttpCall.Send(_door, "DELETE /api/policies/%2F/z", "").Status);
        Assert.Equal([1, 1, 1, 1, long.MaxValue], Limits());
        Assert.Equal(404, HttpCall.Send(_door, "DELETE /api/policies/%2F/z", "").Status);
        Queues.Run(static to => to.DeleteVirtualHost("/"));
        Assert.Empty(StandingPolicy.Of(Queues.Store, "/"));
    }

    [Fact]
    public void A_policy_shortens_a_queue_at_the_quota_and_gives_an_exchange_an_alternate()
    {
        Queues.Declare("q");
        Queues.Declare("rest");
        Queues.Run(static to => to.Bind("amq.fanout", "rest", ""));
        Queues.Send("q", "a", "b", "c");
        Queues.Run(static to => Publish(to, "amq.direct", "", "unroutable"));
        _door.IsOverQuota = true;
        Put("e", "'pattern':'direct','apply-to':'exchanges','definition':{'alternate-exchange':'amq.fanout'}");
        Put("q", "'pattern':'^q$','definition':{'max-length':1,'dead-letter-exchange':'amq.direct'}");
        Assert.Equal(("c", "a b"), (Queues.Ready("q"), Queues.Ready("rest")));
    }

    [Theory]
    [InlineData("'delivery-limit':3", 5, 1)]
    [InlineData("'dead-letter-strategy':'at-most-once'", 5, 1)]
    [InlineData("'queue-mode':'lazy'", 1, 5)]
    [InlineData("'queue-leader-locator':'balanced'", 1, 1)]
    [InlineData("'max-age':'1D'", 5, 5)]
    public void A_queue_skips_a_policy_with_a_key_of_another_type(string key, long classic, long quorum)
    {
        Queues.Declare("classic");
        Queues.Declare("quorum", ("x-queue-type", "quorum"));
        Put("low", "'pattern':'','definition':{'max-length':5}");
        string policy = $"'vhost':'/','name':'high','pattern':'.','priority':1,'definition':{{'max-length':1,{key}}}";
        HttpCall.Send(_door, "POST /api/definitions", $"{{'policies':[{{{policy}}}]}}");
        Assert.Equal(2, StandingPolicy.Of(Queues.Store, "/").Length);
        Assert.Equal([classic, quorum], Limits());
    }

    [Theory]
    [InlineData("classic", "b")]
    [InlineData("quorum", "a")]
    public void A_policy_overrides_the_overflow_of_a_quorum_queue(string type, string kept)
    {
        Queues.Declare("q", ("x-queue-type", type), ("x-overflow", "drop-head"));
        Put("p", "'pattern':'','definition':{'max-length':1,'overflow':'reject-publish'}");
        Queues.Send("q", "a");
        Queues.Run(static to => Publish(to, "", "q", "b"));
        Assert.Equal(kept, Queues.Ready("q"));
    }

    [Fact]
    public void Timers_finish_a_change_in_steps_without_its_client()
    {
        for (int i = 0; i < 20; i++) { Queues.Declare($"q{i}"); }
        Queues.Run(static to => to.SetPolicy(new("/", "p", "", "all", 0, Table(("max-length", 1)))));
        Queues.Reopen(StepBudgets.Of(2, 2));
        Queues.Timer();
        Assert.InRange(Limits().Count(static limit => limit == 1), 1, 6);
        Assert.All(Queues.Store.Records, static row => Assert.True(DumpedRows.IsWellFormed(row.Key, row.Value)));
        Queues.Reopen();
        Queues.Pass(0);
        Assert.Equal([1], Limits().Distinct());
    }

    [Fact]
    public void A_tenant_gets_a_policy_but_can_neither_set_nor_steer_one()
    {
        Put("p", "'pattern':'','definition':{'dead-letter-exchange':'','dead-letter-routing-key':'dead'}");
        var users = new TestUsers(Queues);
        users.Grant("ann", TestUsers.Exact(KeyspaceRight.ReadWrite, "own"));
        FieldTable steering = Table(("x-dead-letter-routing-key", "foreign"));
        Assert.Equal(Outcome.Failed, users.As("ann", to => to.DeclareQueue("own", default, steering)).Outcome);
        users.As("ann", static to => to.DeclareQueue("own", default));
        Assert.Equal("dead", QueueQueries.Queue(Queues.Store, "/", "own")!.Settings().DeadLetterKey);
        TestUsers.AssertRefused(users.As("ann", static to => to.DeletePolicy("p")));
    }

    [Fact]
    public void Before_the_feature_level_only_the_delivery_limit_of_NServiceBus_is_accepted()
    {
        const string Policy = "'pattern':'q','definition':{'delivery-limit':-1}";
        Queues.Level = FeatureLevel.FifthRelease - 1;
        Queues.Declare("q", ("x-queue-type", "quorum"));
        Assert.Equal((501, 201), (Put("p", Policy), Put("nsb.q.delivery-limit", Policy)));
        Assert.Empty(StandingPolicy.Of(Queues.Store, "/"));
    }

    [Fact]
    public void Random_patterns_match_as_those_of_the_library_do()
    {
        string[] parts =
            @"a b 1 . \. \d \D \w \W \s \S [a-b] [^a] [\d.-] ( (?: ) ) | * + ? {2} {0,2} {1,} ^ $ ^(?! ^(?=".Split(' ');
        (var random, int valid, int steps) = (new Prng(1), 0, 0);
        for (int i = 0; i < 20_000; i++)
        {
            string text = Pick(parts);
            if (NamePattern.Parse(text) is not { } pattern) { continue; }
            valid++;
            var expected = new Regex(text);
            foreach (string name in Enumerable.Range(0, 10).Select(_ => Pick("a", "b", "1", ".", " ")))
            {
                Assert.Equal((text, name, expected.IsMatch(name)), (text, name, pattern.IsMatch(name, ref steps)));
            }
        }

        Assert.InRange(valid, 5000, 15_000);

        string Pick(params string[] from) => string.Concat(
            Enumerable.Range(0, (int)(random.Next() % 8)).Select(_ => from[random.Next() % (ulong)from.Length]));
    }

    [Fact]
    public void A_pattern_has_a_bounded_cost_or_is_refused()
    {
        (NamePattern pattern, int steps) = (NamePattern.Parse(@"^(?!amq\.)((a*)*)*b")!, 0);
        Assert.False(pattern.IsMatch(new('a', 255), ref steps));
        Assert.InRange(steps, 255, 256 * pattern.Size);
        Assert.All(
            [@"(a)\1", "(?i)a", "a(?!b)", "[[:digit:]]", "a*+", "[a", @"\", "(a{255}){255}", new string('(', 2000)],
            static text => Assert.Null(NamePattern.Parse(text)));
    }

    private int Put(string name, string fields) =>
        HttpCall.Send(_door, $"PUT /api/policies/%2F/{name}", $"{{{fields}}}").Status;

    private long[] Limits() =>
        [.. QueueQueries.Queues(Queues.Store, "/").Select(static one => one.Settings().MaxLength)];
}
