using Xunit;
using static Quorate.Conformance.Tests.Transactions.HttpConsumer;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>Idempotency keys and their outcomes, on one member. The simulator tries them under faults.</summary>
public sealed class IdempotencyKeyTests(MessageServer server) : IClassFixture<MessageServer>
{
    private const string Used = "422 already-committed";

    private readonly HttpConsumer _http = new(server.Endpoint, "", "");

    [Theory]
    [InlineData("default", "'then':[['put','first',1]]")]
    [InlineData("redis", "'then':[['SET','first',1]]")]
    [InlineData("amqp", "'then':[['publish','','none','x',{'mandatory':false}]]")]
    public async Task A_key_commits_once_whatever_the_requests_and_their_coordinators_are(string keyspace, string part)
    {
        string first = $"'id':'{keyspace}','parts':[{{'keyspace':'{keyspace}',{part}}}]";
        Assert.Equal("200", await CommitAsync(keyspace, first));
        Assert.Equal("200", await CommitAsync(keyspace, first)); // The same request gets its own outcome.
        Assert.Equal(Used, await CommitAsync(keyspace, Count(keyspace)));
        Assert.Equal(Used, await CommitAsync(keyspace, "'parts':[{'keyspace':'default','then':[['put','k',1]]}]"));
        Assert.Equal(("true", "true"), (await AskAsync(keyspace), await AskAsync(keyspace, "")));
        Assert.Equal("[null]", await CountOfAsync(keyspace));
    }

    [Fact]
    public async Task A_false_condition_or_a_refusal_leaves_the_key_unused()
    {
        const string Untrue = "'parts':[{'keyspace':'redis','if':[{'read':['GET','no'],'equals':1}]}]";
        Assert.Equal("409 condition-failed", await CommitAsync("free", Untrue));
        const string Wrong = "'parts':[{'keyspace':'redis','then':[['INCRBY','n','x']]}]";
        Assert.Equal("400 invalid", await CommitAsync("free", Wrong));
        Assert.Equal("200", await CommitAsync("free", Count("free")));
        Assert.Equal("['1']", await CountOfAsync("free"));
    }

    [Theory]
    [InlineData("409 condition-failed", "{'keyspace':'redis','if':[{'read':['GET','no'],'equals':1}]}")]
    [InlineData("400 invalid", "{'keyspace':'kafka','then':[['produce','none',null,'v']]}")]
    [InlineData("404 keyspace-not-found", "{'keyspace':'none','then':[['put','k',1]]}")]
    public async Task A_used_key_comes_before_the_refusal_of_another_part(string refusal, string part)
    {
        string refused = $"'parts':[{{'keyspace':'default','then':[['put','k',1]]}},{part}]";
        Assert.Equal(refusal, await CommitAsync(refusal, refused));
        Assert.Equal("200", await CommitAsync(refusal, Count(refusal)));
        Assert.Equal(Used, await CommitAsync(refusal, refused));
    }

    [Fact]
    public async Task A_key_stays_used_when_authentication_is_turned_on_or_off()
    {
        server.Cluster.Run("keyspace create shop");
        Run("user add root:r", "user add ann:a", "user grant-role root root", "user grant-role ann root");
        const string Put = "'parts':[{'keyspace':'shop','then':[['put','k',1]]}]";
        (_http.Endpoint, _http.Headers) = (new(server.Endpoint, "/keyspaces/shop/"), [TransactionHttp.Basic("ann:a")]);
        Assert.Equal(("200", "false"), (await CommitAsync("open", Put), await AskAsync("void")));

        Run("auth enable");
        Assert.Equal(("true", Used), (await AskAsync("open"), await CommitAsync("open", Put)));
        Assert.Equal("422 stale-epoch 1", await CommitAsync("void", Put));
        Assert.Equal("200", await CommitAsync("closed", Put));

        Run("auth disable --user root:r");
        Assert.Equal(("true", Used), (await AskAsync("closed"), await CommitAsync("closed", Put)));

        void Run(params string[] steps) => Array.ForEach(steps, step => server.Cluster.Run($"{step} --keyspace shop"));
    }

    [Fact]
    public async Task After_the_answer_false_a_late_request_cannot_commit_but_a_new_one_can()
    {
        Assert.Equal("false", await AskAsync("late"));
        Assert.Equal("422 stale-epoch 1", await CommitAsync("late", Count("late")));
        Assert.Equal("false", await AskAsync("late"));
        Assert.Equal("422 stale-epoch 2", await CommitAsync("late", $"'epoch':1,{Count("late")}"));
        Assert.Equal("[null]", await CountOfAsync("late"));

        Assert.Equal("200", await CommitAsync("late", $"'epoch':2,{Count("late")}"));
        Assert.Equal(("true", "['1']"), (await AskAsync("late"), await CountOfAsync("late")));
    }

    [Theory]
    [InlineData("")]
    [InlineData(",'ageMs':540001")]
    public async Task The_answer_is_not_false_if_the_cluster_may_have_forgotten_the_key(string age) =>
        Assert.Equal("422 outcome-lost", await AskAsync("old", age));

    [Fact]
    public async Task Of_many_simultaneous_requests_with_one_key_one_commits()
    {
        string[] outcomes = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => CommitAsync("race", Count("race"))));
        Assert.Equal(["200", .. Enumerable.Repeat(Used, 15)], outcomes.Order(StringComparer.Ordinal));
        Assert.Equal("['1']", await CountOfAsync("race"));
    }

    [Fact]
    public async Task Each_user_of_each_keyspace_has_its_own_keys()
    {
        server.Cluster.Run("keyspace create team");
        string[] steps =
        [
            "user add root:r", "user add ann:a", "user grant-role root root", "user grant-role ann root", "auth enable",
        ];
        foreach (string step in steps) { server.Cluster.Run($"{step} --keyspace team"); }
        const string Put = "'parts':[{'keyspace':'team','then':[['put','k',1]]}]";
        Assert.Equal("200", await CommitAsync("order", Count("order")));

        _http.Endpoint = new(server.Endpoint, "/keyspaces/team/");
        Assert.Equal("401 unauthenticated", await AskAsync("order"));
        foreach (string login in (string[])["root:r", "ann:a"])
        {
            _http.Headers = [TransactionHttp.Basic(login)];
            Assert.Equal(("200", Used), (await CommitAsync("order", Put), await CommitAsync("order", Put)));
        }

        _http.Headers = [TransactionHttp.Basic("ann:guess")];
        Assert.Equal("401 unauthenticated", await AskAsync("order"));
    }

    private static string Count(string key) => $"'parts':[{{'keyspace':'redis','then':[['INCR','count:{key}']]}}]";

    private async Task<string> CountOfAsync(string key) =>
        (await _http.PostAsync("transactions", $"{{'parts':[{{'keyspace':'redis','then':[['GET','count:{key}']]}}]}}"))
        .Summary;

    private async Task<string> CommitAsync(string key, string fields)
    {
        Answered answer = await _http.PostAsync("transactions", $"{{'idempotencyKey':'{key}',{fields}}}");
        return $"{OutcomeOf(answer)} {answer.Json["error"]?["epoch"]}".TrimEnd();
    }

    private async Task<string> AskAsync(string key, string age = ",'ageMs':540000")
    {
        Answered answer = await _http.PostAsync("transactions/outcome", $"{{'idempotencyKey':'{key}'{age}}}");
        return answer.Status == 200 ? $"{answer.Json["committed"]}" : answer.Summary;
    }
}
