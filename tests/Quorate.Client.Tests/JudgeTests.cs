using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Client.Tests;

/// <summary>What a client does next: decided without a clock, so that the simulator's clients decide alike.</summary>
public sealed partial class JudgeTests
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    // Goal: whoever misreads a failure either sends a write twice or gives up needlessly.
    [Theory]
    [InlineData(StatusCode.Unavailable, "connection refused", false, nameof(FailureKind.NotSent))]
    [InlineData(StatusCode.Unavailable, "etcdserver: no leader", true, nameof(FailureKind.NotNow))]
    [InlineData(StatusCode.ResourceExhausted, "etcdserver: too many requests", true, nameof(FailureKind.NotNow))]
    [InlineData(StatusCode.FailedPrecondition, "etcdserver: rpc not supported for learner", true, nameof(FailureKind.NotNow))]
    [InlineData(StatusCode.Unauthenticated, "etcdserver: invalid auth token", true, nameof(FailureKind.BadToken))]
    [InlineData(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted", true, nameof(FailureKind.Final))]
    [InlineData(StatusCode.InvalidArgument, "etcdserver: key is not provided", true, nameof(FailureKind.Final))]
    [InlineData(StatusCode.Unavailable, "etcdserver: request timed out", true, nameof(FailureKind.Unknown))]
    [InlineData(StatusCode.Unavailable, "etcdserver: server stopped", true, nameof(FailureKind.Unknown))]
    [InlineData(StatusCode.Unavailable, "the connection broke", true, nameof(FailureKind.Unknown))]
    [InlineData(StatusCode.DeadlineExceeded, "context deadline exceeded", true, nameof(FailureKind.Unknown))]
    [InlineData(StatusCode.Unknown, "HTTP 502 without a gRPC status", true, nameof(FailureKind.Unknown))]
    [InlineData(StatusCode.Internal, "internal error", true, nameof(FailureKind.Unknown))]
    public void A_failure_tells_whether_something_may_have_happened(StatusCode status, string words, bool wasSent, string expected) =>
        Assert.Equal(expected, FailureClassifier.Of(status, words, wasSent).ToString());

    // Goal: etcd's quotaApplierV3 carries out the write that crosses the quota, and answers with this error all the same.
    [Fact]
    public void A_write_that_found_the_store_full_may_have_happened() =>
        Assert.Equal(FailureKind.FinalButUnknown, FailureClassifier.Of(StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded", wasSent: true));

    // Goal: etcd's applierV3Corrupt, which answers with this one, carries out nothing.
    [Fact]
    public void A_write_to_a_corrupt_cluster_did_not_happen() =>
        Assert.Equal(FailureKind.Final, FailureClassifier.Of(StatusCode.DataLoss, "etcdserver: corrupt cluster", wasSent: true));

    // Goal: a write of unknown outcome is sent once, however patient the client is; the next call asks another server.
    [Fact]
    public void A_write_of_unknown_outcome_is_never_repeated()
    {
        var endpoints = new EndpointSet(3, first: 2);
        CallRetries judge = Begun(new(), endpoints, Repeat.IfNothingHappened);
        Assert.Equal(2, judge.Endpoint);
        Assert.True(judge.Failed(FailureKind.Unknown, TimeSpan.Zero, Long, 0).IsOver);
        Assert.True(judge.MayHaveHappened);
        Assert.Equal([0, 1, 0], Enumerable.Range(0, 3).Select(_ => endpoints.Choose(TimeSpan.Zero)));
    }

    // Goal: a read goes on at the next endpoint after a pause.
    [Fact]
    public void A_read_of_unknown_outcome_is_repeated_elsewhere()
    {
        CallRetries judge = Begun(new(), new EndpointSet(3), Repeat.Freely);
        NextStep next = judge.Failed(FailureKind.Unknown, TimeSpan.Zero, Long, 0);
        Assert.True(!next.IsOver && next.Pause > TimeSpan.Zero);
        judge.Begin(next.Pause, Long);
        Assert.Equal((1, false), (judge.Endpoint, judge.MayHaveHappened));
    }

    // Goal: whoever somebody waits for tells at once that nobody is there, and asks each endpoint before; others wait for the cluster.
    [Fact]
    public void All_endpoints_are_tried_before_the_call_is_given_up()
    {
        CallRetries judge = Begun(RetryRules.Never, new EndpointSet(3), Repeat.IfNothingHappened);
        for (int endpoint = 0; endpoint < 2; endpoint++)
        {
            Assert.Equal(new NextStep(IsOver: false), judge.Failed(FailureKind.NotSent, TimeSpan.Zero, Long, 1));
            judge.Begin(TimeSpan.Zero, Long);
            Assert.Equal(endpoint + 1, judge.Endpoint);
        }

        Assert.True(judge.Failed(FailureKind.NotSent, TimeSpan.Zero, Long, 1).IsOver);

        CallRetries patient = Begun(new(), new EndpointSet(1), Repeat.IfNothingHappened);
        NextStep next = patient.Failed(FailureKind.NotSent, TimeSpan.Zero, Long, 1);
        Assert.True(!next.IsOver && next.Pause > TimeSpan.Zero);
    }

    // Goal: refusals are repeated with pauses that grow to their bound and differ between clients, at most so often.
    [Fact]
    public void Refusals_are_repeated_with_growing_pauses()
    {
        CallRetries judge = Begun(new RetryRules { MostPauses = 8 }, new EndpointSet(2), Repeat.IfNothingHappened);
        foreach (double most in (double[])[25, 50, 100, 200, 400, 800, 1000, 1000])
        {
            Assert.Equal(most * 0.75, judge.Failed(FailureKind.NotNow, TimeSpan.Zero, Long, 0.5).Pause.TotalMilliseconds, precision: 3);
        }

        Assert.True(judge.Failed(FailureKind.NotNow, TimeSpan.Zero, Long, 0).IsOver);
        Assert.NotEqual(new Backoff().Next(0.1), new Backoff().Next(0.9));
    }

    // Goal: the caller hears what the server said, not that there was no time left to ask again; an answer to the request is final.
    [Theory]
    [InlineData(nameof(FailureKind.NotNow), 5, true)]
    [InlineData(nameof(FailureKind.NotSent), 0, true)]
    [InlineData(nameof(FailureKind.Final), 60_000, false)]
    [InlineData(nameof(FailureKind.BadToken), 60_000, false)]
    public void A_call_is_given_up_when_another_attempt_cannot_help(string failure, int leftMillis, bool isLate)
    {
        CallRetries judge = Begun(new(), new EndpointSet(3), Repeat.Freely);
        NextStep next = judge.Failed(Enum.Parse<FailureKind>(failure), TimeSpan.Zero, TimeSpan.FromMilliseconds(leftMillis), 0);
        Assert.Equal((true, isLate), (next.IsOver, next.IsLate));
    }

    // Goal: a member that is silent does not use up the time of what may be repeated; of a write, giving up early would only make it unknown.
    [Fact]
    public void Only_what_may_be_repeated_has_a_time_for_each_attempt()
    {
        var rules = new RetryRules { AttemptTime = TimeSpan.FromSeconds(3) };
        Assert.Equal(rules.AttemptTime, new CallRetries(rules, new(1), Repeat.Freely, hasUser: false).Begin(TimeSpan.Zero, Long));
        Assert.Equal(Long, new CallRetries(rules, new(1), Repeat.IfNothingHappened, hasUser: false).Begin(TimeSpan.Zero, Long));
    }

    // Goal: the simulator can run all of it: its files name no clock, no randomness, no task and no connection.
    [Fact]
    public void The_judge_decides_by_its_arguments_alone()
    {
        string[] files = Directory.GetFiles(Path.Combine(Path.GetDirectoryName(Here())!, "../../src/Quorate.Client/Judge"), "*.cs");
        Assert.True(files.Length >= 5);
        Assert.All(files, static file => Assert.DoesNotMatch(Effects(), File.ReadAllText(file)));
    }

    private static string Here([CallerFilePath] string path = "") => path;

    private static CallRetries Begun(RetryRules rules, EndpointSet endpoints, Repeat repeat)
    {
        var judge = new CallRetries(rules, endpoints, repeat, hasUser: false);
        judge.Begin(TimeSpan.Zero, Long);
        return judge;
    }

    [GeneratedRegex(@"\b(TimeProvider|Stopwatch|UtcNow|TickCount\w*|Random\.|Guid|Environment|Task\b|async|await|Thread\.|Http\w*|Socket\w*|File\.)")]
    private static partial Regex Effects();
}
