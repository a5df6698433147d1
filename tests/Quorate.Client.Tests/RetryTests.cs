using Quorate.Client.Calls;
using Xunit;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client.Tests;

/// <summary>What is sent again, and what the caller is told.</summary>
public sealed class RetryTests
{
    private const string Unavailable = "the connection broke";

    /// <summary>Status, words, sent; then whether a put is sent again, and what it is told if not.</summary>
    public static TheoryData<int, string, bool, bool, string> Failures => new()
    {
        // Nothing left this process.
        { 14, "cannot be reached", false, true, "" },

        // Said before anything is proposed.
        { 14, "etcdserver: no leader", true, true, "" },
        { 8, "etcdserver: too many requests", true, true, "" },
        { 9, "etcdserver: rpc not supported for learner", true, true, "" },
        { 14, "etcdserver: this member does not hold the keyspace, or not yet; ask again, or another member", true, true, "" },

        // May be said of a write that was proposed.
        { 14, Unavailable, true, false, "OutcomeUnknownException Unknown" },
        { 14, "etcdserver: leader changed", true, false, "OutcomeUnknownException Unknown" },
        { 14, "etcdserver: server stopped", true, false, "OutcomeUnknownException Unknown" },
        { 14, "etcdserver: request timed out", true, false, "OutcomeUnknownException Unknown" },
        { 14, "etcdserver: request timed out, possibly due to previous leader failure", true, false, "OutcomeUnknownException Unknown" },
        { 14, "etcdserver: request timed out, possibly due to connection lost", true, false, "OutcomeUnknownException Unknown" },
        { 4, "context deadline exceeded", true, false, "OutcomeUnknownException Unknown" },
        { 1, "context canceled", true, false, "OutcomeUnknownException Unknown" },
        { 2, "raft proposal dropped", true, false, "OutcomeUnknownException Unknown" },
        { 13, "stream terminated", true, false, "OutcomeUnknownException Unknown" },

        // etcd applies the write that crosses the quota, and says this all the same.
        { 8, "etcdserver: mvcc: database space exceeded", true, false, "RefusedException Unknown" },
        { 8, "grpc: trying to send message larger than max", true, false, "RefusedException Unknown" },

        // Refused for good.
        { 3, "etcdserver: key is not provided", true, false, "RefusedException NothingHappened" },
        { 3, "etcdserver: request is too large", true, false, "RefusedException NothingHappened" },
        { 15, "etcdserver: corrupt cluster", true, false, "RefusedException NothingHappened" },
        { 5, "etcdserver: requested lease not found", true, false, "LeaseNotFoundException NothingHappened" },
        { 7, "etcdserver: permission denied", true, false, "AccessDeniedException NothingHappened" },
        { 16, "etcdserver: invalid auth token", true, false, "AccessDeniedException NothingHappened" },
        { 11, "etcdserver: mvcc: required revision has been compacted", true, false, "CompactedException NothingHappened" },
        { 12, "unknown method", true, false, "RefusedException NothingHappened" },
    };

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task A_write_is_sent_again_only_if_nothing_happened(int status, string words, bool wasSent, bool again, string told)
    {
        using ScriptedTransport servers = new ScriptedTransport().Answers(
            new RpcFailure((StatusCode)status, words, wasSent), new Proto.PutResponse { Header = new() { Revision = 7 } });
        using QuorateClient client = servers.Client();
        if (again)
        {
            Assert.Equal(7, (await client.Kv.PutAsync("k", "v")).Revision);
            Assert.Equal(2, servers.All.Count);
            Assert.NotEqual(servers.All[0].Endpoint, servers.All[1].Endpoint);
            return;
        }

        QuorateException e = await Assert.ThrowsAnyAsync<QuorateException>(() => client.Kv.PutAsync("k", "v"));
        Assert.Equal(told, $"{e.GetType().Name} {e.Outcome}");
        Assert.Equal((words, (StatusCode)status), (e.Message, e.Status));
        Assert.Single(servers.All);
    }

    // A read is sent again after all that may pass; and whatever it is told, nothing happened.
    [Theory]
    [MemberData(nameof(Failures))]
    public async Task A_read_is_sent_again_after_what_may_pass(int status, string words, bool wasSent, bool again, string told)
    {
        using ScriptedTransport servers = new ScriptedTransport().Answers(
            new RpcFailure((StatusCode)status, words, wasSent), new Proto.RangeResponse { Header = new() { Revision = 7 } });
        using QuorateClient client = servers.Client();
        if (again || told == "OutcomeUnknownException Unknown")
        {
            Assert.Null(await client.Kv.GetAsync("k"));
            Assert.Equal(2, servers.All.Count);
            return;
        }

        QuorateException e = await Assert.ThrowsAnyAsync<QuorateException>(() => client.Kv.GetAsync("k"));
        Assert.Equal(Outcome.NothingHappened, e.Outcome);
    }

    // Goal: what may have happened at the first attempt of an idempotent write is not called "nothing happened" after the second.
    [Fact]
    public async Task A_doubt_is_not_forgotten_when_a_later_attempt_is_refused()
    {
        using ScriptedTransport servers = new ScriptedTransport().Answers(
            new RpcFailure(StatusCode.Unavailable, Unavailable, wasSent: true),
            new RpcFailure(StatusCode.NotFound, FailureClassifier.LeaseNotFound, wasSent: true));
        using QuorateClient client = servers.Client();
        LeaseNotFoundException e = await Assert.ThrowsAsync<LeaseNotFoundException>(() => client.Leases.RevokeAsync(7));
        Assert.Equal((Outcome.Unknown, 2), (e.Outcome, servers.All.Count));
    }

    [Fact]
    public async Task When_time_is_up_the_write_that_was_sent_is_unknown_and_the_one_that_never_was_is_not()
    {
        using var silent = new ScriptedTransport { OnCall = static (_, _) => new TaskCompletionSource<object>().Task };
        var time = new FakeTime();
        using QuorateClient sent = silent.Client(options => (options.CallTimeout, options.Time) = (TimeSpan.FromMilliseconds(50), time));
        Task<PutResult> put = sent.Kv.PutAsync("k", "v");
        time.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Equal(Outcome.Unknown, (await Assert.ThrowsAsync<OutcomeUnknownException>(() => put)).Outcome);
        Assert.Single(silent.All);

        using ScriptedTransport gone = new ScriptedTransport().Answers(new RpcFailure(StatusCode.Unavailable, "cannot be reached", wasSent: false));
        using QuorateClient never = gone.Client(options => (options.CallTimeout, options.Time) = (TimeSpan.FromMilliseconds(50), time));
        put = never.Kv.PutAsync("k", "v");
        await Eventually.TrueAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(10));
            return put.IsCompleted;
        });
        UnavailableException e = await Assert.ThrowsAsync<UnavailableException>(() => put);
        Assert.Contains("cannot be reached", e.Message, StringComparison.Ordinal);
        Assert.Contains(gone.All, static asked => asked.Endpoint.Host == "a");
        Assert.Contains(gone.All, static asked => asked.Endpoint.Host == "b");
    }

    [Fact]
    public async Task A_retry_that_was_never_sent_does_not_hide_the_answer_of_the_server()
    {
        using ScriptedTransport servers = new ScriptedTransport().Answers(
            new RpcFailure(StatusCode.Unavailable, "etcdserver: no leader", wasSent: true),
            new AttemptCanceledException(wasSent: false, new OperationCanceledException()));
        using QuorateClient client = servers.Client(static options => options.AttemptTimeout = TimeSpan.FromHours(1));
        UnavailableException e = await Assert.ThrowsAsync<UnavailableException>(() => client.Kv.PutAsync("k", "v"));
        Assert.Equal(2, servers.All.Count);
        Assert.Contains("no leader", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_cancels_is_told_whether_it_was_sent()
    {
        using var silent = new ScriptedTransport { OnCall = static (_, _) => new TaskCompletionSource<object>().Task };
        using QuorateClient client = silent.Client();
        using var stop = new CancellationTokenSource();
        Task<PutResult> put = client.Kv.PutAsync("k", "v", null, stop.Token);
        await stop.CancelAsync();
        Assert.Equal(Outcome.Unknown, (await Assert.ThrowsAsync<CallCanceledException>(() => put)).Outcome);
        Assert.Equal(Outcome.NothingHappened, (await Assert.ThrowsAsync<CallCanceledException>(() => client.Kv.GetAsync("k", null, stop.Token))).Outcome);
    }

    // Goal: a token that is not taken (any more) is fetched anew, and the write, which did not happen, is sent again with the new one.
    [Fact]
    public async Task A_write_whose_token_was_refused_is_sent_again_with_a_new_one()
    {
        int logins = 0;
        using var servers = new ScriptedTransport
        {
            OnCall = (asked, _) => Task.FromResult<object>(asked switch
            {
                { Request: Proto.AuthenticateRequest { Name: "u", Password: "p" } } => new Proto.AuthenticateResponse { Token = $"t{++logins}" },
                { Headers.Token: "t2" } => new Proto.PutResponse { Header = new() { Revision = 9 } },
                _ => new RpcFailure(StatusCode.Unauthenticated, "etcdserver: invalid auth token", wasSent: true),
            }),
        };
        using QuorateClient client = servers.Client(static options => (options.User, options.Password) = ("u", "p"));
        Assert.Equal(9, (await client.Kv.PutAsync("k", "v")).Revision);
        Assert.Equal(9, (await client.Kv.PutAsync("k", "v")).Revision);
        Assert.Equal(2, logins);
    }

    [Fact]
    public async Task Old_tokens_are_renewed_and_a_wrong_password_is_said_at_once()
    {
        var time = new FakeTime();
        int logins = 0;
        using var servers = new ScriptedTransport
        {
            OnCall = (asked, _) => Task.FromResult<object>(asked.Request is Proto.AuthenticateRequest
                ? new Proto.AuthenticateResponse { Token = $"t{++logins}" }
                : new Proto.PutResponse { Header = new() }),
        };
        using QuorateClient client = servers.Client(options => (options.User, options.Password, options.Time) = ("u", "p", time));
        await client.Kv.PutAsync("k", "v");
        await client.Kv.PutAsync("k", "v");
        Assert.Equal(1, logins);
        time.Advance(TimeSpan.FromMinutes(4));
        await client.Kv.PutAsync("k", "v");
        Assert.Equal("t2", servers.All[^1].Headers.Token);

        using ScriptedTransport strict = new ScriptedTransport().Answers(
            new RpcFailure(StatusCode.InvalidArgument, "etcdserver: authentication failed, invalid user ID or password", wasSent: true));
        using QuorateClient stranger = strict.Client(static options => (options.User, options.Password) = ("u", "no"));
        await Assert.ThrowsAsync<AccessDeniedException>(() => stranger.Kv.PutAsync("k", "v"));
        Assert.Single(strict.All);
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 3)]
    public async Task Only_a_write_waits_for_seconds_after_its_second_refusal_for_overload(bool isWrite, int attempts)
    {
        var busy = new RpcFailure(StatusCode.ResourceExhausted, "etcdserver: too many requests", wasSent: true);
        using ScriptedTransport servers = new ScriptedTransport().Answers(
            busy, busy, isWrite ? new Proto.PutResponse { Header = new() } : new Proto.RangeResponse { Header = new() });
        var time = new FakeTime();
        using QuorateClient client =
            servers.Client(options => (options.CallTimeout, options.Time) = (TimeSpan.FromHours(1), time));

        // This clock skips no pause, and the pool has no synchronization context. All attempts thus run within Advance.
        await Task.Run(() =>
        {
            Task running = isWrite ? client.Kv.PutAsync("k", "v") : client.Kv.GetAsync("k");
            time.Advance(TimeSpan.FromSeconds(2));
            Assert.Equal(attempts, servers.All.Count);
            time.Advance(TimeSpan.FromSeconds(2));
            return running;
        });
        Assert.Equal(3, servers.All.Count);
    }

    // Goal: a server that refuses a login for a moment is there, also for who gives up at once when nobody is.
    [Fact]
    public async Task A_login_that_is_refused_for_now_is_tried_again()
    {
        using ScriptedTransport busy = new ScriptedTransport().Answers(
            new RpcFailure(StatusCode.ResourceExhausted, "etcdserver: too many requests", wasSent: true),
            new Proto.AuthenticateResponse { Token = "t" },
            new Proto.PutResponse { Header = new() { Revision = 9 } });
        using QuorateClient client = busy.Client(static options => (options.User, options.Password, options.Rules) = ("u", "p", RetryRules.Impatient));
        Assert.Equal(9, (await client.Kv.PutAsync("k", "v")).Revision);
    }

    [Fact]
    public async Task Each_login_that_times_out_doubles_the_time_for_the_next_one()
    {
        var limits = new List<double>();
        using var slow = new ScriptedTransport
        {
            OnCall = (asked, _) =>
            {
                if (asked.Request is Proto.PutRequest)
                {
                    return Task.FromResult<object>(new Proto.PutResponse { Header = new() });
                }

                limits.Add(asked.Headers.Timeout!.Value.TotalSeconds);
                return limits.Count < 3
                    ? Task.FromException<object>(new OperationCanceledException())
                    : Task.FromResult<object>(new Proto.AuthenticateResponse { Token = "t" });
            },
        };
        using QuorateClient client = slow.Client(static options => (options.User, options.Password) = ("u", "p"));
        await client.Kv.PutAsync("k", "v");
        Assert.Equal([3, 6, 12], limits);
    }

    // Goal: whoever waits for less than an attempt may take does not meet the same silent member at each of its turns.
    [Fact]
    public async Task A_member_that_was_silent_until_its_caller_gave_up_is_left_out()
    {
        var time = new FakeTime();
        using var servers = new ScriptedTransport
        {
            OnCall = static (asked, _) => asked.Endpoint.Host == "a"
                ? new TaskCompletionSource<object>().Task
                : Task.FromResult<object>(new Proto.RangeResponse { Header = new() }),
        };
        using QuorateClient client = servers.Client(options => options.Time = time);
        int silent = 0;
        for (int i = 0; i < 4; i++)
        {
            using var stop = new CancellationTokenSource();
            Task<KeyValue?> read = client.Kv.GetAsync("k", null, stop.Token);
            if (servers.All[^1].Endpoint.Host == "b")
            {
                await read;
                continue;
            }

            silent++;
            time.Advance(TimeSpan.FromMilliseconds(400));
            await stop.CancelAsync();
            await Assert.ThrowsAsync<CallCanceledException>(() => read);
        }

        Assert.Equal(1, silent);
    }

    [Fact]
    public void Who_stays_asks_the_one_that_answered_until_it_fails()
    {
        var endpoints = new EndpointSet(3, stays: true);
        endpoints.Choose(TimeSpan.Zero);
        endpoints.Succeeded(0);
        Assert.Equal(0, endpoints.Choose(TimeSpan.Zero));
        endpoints.Failed(0, TimeSpan.Zero);
        Assert.Equal(1, endpoints.Choose(TimeSpan.Zero));
    }

    [Fact]
    public void A_failed_endpoint_is_left_out_for_longer_each_time_and_comes_back()
    {
        TimeSpan now = TimeSpan.Zero;
        var endpoints = new EndpointSet(2);
        Assert.Equal([0, 1], Chosen(2));
        endpoints.Failed(0, now);
        Assert.Equal([1, 1, 1, 1], Chosen(4));
        now += TimeSpan.FromMilliseconds(501);
        Assert.Contains(0, Chosen(2));
        endpoints.Failed(0, now);
        now += TimeSpan.FromMilliseconds(501);
        Assert.Equal([1, 1], Chosen(2));
        endpoints.Failed(1, now);
        Assert.False(endpoints.HasHealthy(now));
        Assert.Equal([0], Chosen(1)); // Its time is over first.
        endpoints.Succeeded(1);
        Assert.Equal([1, 1], Chosen(2));

        int[] Chosen(int times) => [.. Enumerable.Range(0, times).Select(_ => endpoints.Choose(now))];
    }
}
