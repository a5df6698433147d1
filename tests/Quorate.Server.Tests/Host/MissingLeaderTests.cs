// Goal: a member that others wait for, or that waits for them, says what is missing; members of different builds understand each other's questions.
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Host;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Server.Tests.Host;

public sealed class MissingLeaderTests
{
    private static readonly MissingLeader Waiting = new(new ClusterId(0xC1), new NodeId(1), ["http://127.0.0.1:1"]);
    private static readonly ServerUrl Other = new("http://127.0.0.1:2", "127.0.0.1", 2);

    // The cluster that answers, how it knows the member that has id 1 or port 1, and words that tell what is missing.
    [Theory]
    [InlineData(0xC1, 1, "a", "http://127.0.0.1:1", "http://127.0.0.1:2 answers")]
    [InlineData(
        0xC1, 1, "a", "http://127.0.0.1:9",
        "expects this member at http://127.0.0.1:9; if this persists, run: "
        + "quorate member update 1 --peer-urls http://127.0.0.1:1")]
    [InlineData(0xC1, 7, "x", "http://127.0.0.1:7", "does not know this member")]
    [InlineData(0xC2, 7, "", "http://127.0.0.1:1", "--initial-cluster-state existing")]
    [InlineData(0xC2, 7, "x", "http://127.0.0.1:1", "values of --initial-cluster or --initial-cluster-token")]
    public void What_is_missing_is_said(ulong cluster, ulong id, string name, string url, string words) =>
        Assert.Contains(words, Waiting.Reason([new PeerAnswer(Other, RosterOf(cluster, id, name, url), "")]), StringComparison.Ordinal);

    [Fact]
    public void Who_does_not_answer_is_named()
    {
        Assert.Equal("http://127.0.0.1:2 does not answer: no route", Waiting.Reason([new PeerAnswer(Other, null, "no route")]));
        Assert.Contains("--initial-cluster", Waiting.Reason([]), StringComparison.Ordinal);
    }

    // Golden: the first form is what all builds understand, and it has no byte more.
    [Fact]
    public void A_question_may_say_where_the_asker_is()
    {
        Assert.Equal("010200000000000000", Convert.ToHexString(Roster.Question(new NodeId(2), [])));
        byte[] question = Roster.Question(new NodeId(2), ["http://a:1"]);
        Assert.Equal("020200000000000000010A687474703A2F2F613A31", Convert.ToHexString(question));
        (NodeId node, ImmutableArray<string> urls) = Roster.ReadQuestion(question)!.Value;
        Assert.Equal((new NodeId(2), "http://a:1"), (node, Assert.Single(urls)));
        for (int length = 0; length < question.Length; length++) { Assert.Null(Roster.ReadQuestion(question.AsSpan(0, length))); }
    }

    // Goal: who answers knows best where it is, also while the records do not.
    [Fact]
    public void An_answer_has_the_address_of_who_answers()
    {
        Roster roster = RosterOf(0xC1, 1, "a", "http://127.0.0.1:1").WithUrls(new NodeId(1), ["http://127.0.0.1:5"]);
        Assert.Equal(["http://127.0.0.1:1", "http://127.0.0.1:5"], Roster.TryRead(roster.Write())!.Find(new NodeId(1))!.PeerUrls);
    }

    private static Roster RosterOf(ulong cluster, ulong id, string name, string url) =>
        new(new ClusterId(cluster), AskerWasRemoved: false, [new RosterMember(new MemberRecord(id, name, [url], []), IsLearner: false)]);
}
