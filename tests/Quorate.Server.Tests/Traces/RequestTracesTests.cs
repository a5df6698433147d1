using System.Collections.Concurrent;
using System.Diagnostics;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Xunit;

namespace Quorate.Server.Tests.Traces;

public sealed class RequestTracesTests
{
    private const string Parent = "4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7";

    // Goal: a client's own decision counts; who has made none is sampled, as is one whose header cannot be read.
    [Theory]
    [InlineData($"00-{Parent}-01", 0, true)]
    [InlineData($"00-{Parent}-00", 1_000_000, false)]
    [InlineData(null, 0, false)]
    [InlineData(null, 1_000_000, true)]
    [InlineData("00-odd-01", 0, false)]
    [InlineData("00-odd-01", 1_000_000, true)]
    public async Task The_client_decides_and_else_the_rate(string? header, int rate, bool isTraced)
    {
        await using var traces = new RequestTraces(new FakeNode(), static () => [], static (_, _) => default, rate, export: null);
        Assert.Equal(isTraced, traces.Wants(header, new RequestTimes(default, 0, 0, 0, 0, 0, 0), out ActivityContext parent));
        Assert.Equal(header?.Contains(Parent, StringComparison.Ordinal) == true ? Parent : "", parent.TraceId == default ? "" : $"{parent.TraceId}-{parent.SpanId}");
    }

    // Goal: with real nodes, the trace of a write to a follower has its queue, log and disk there, and what the leader and the third did with the same entry.
    [Fact]
    public async Task A_trace_tells_what_all_nodes_did()
    {
        using var nodes = new Nodes(3, isSteady: true);
        NodeReport?[] reports = new NodeReport?[3];
        for (int i = 0; i < 3; i++)
        {
            int at = i;
            NodeRuntime started = nodes.Start(i + 1, options => options with { Peer = options.Peer with { QuestionHandler = question => reports[at]?.Answer(question.Span) ?? [] } });
            reports[i] = new NodeReport(started, started.Counters, new global::Quorate.Admin.Dashboard.Reports.EventLog(NoLog.Instance), "1") { Moments = started.EntryTimestampsAsync };
        }

        nodes.Lead(2);
        nodes.Set(2, "a", "1");
        NodeRuntime node = nodes[1];
        ReportedNode[] members =
        [
            .. Enumerable.Range(1, 3).Select(i => new ReportedNode($"n{i}", new PeerAddress(new NodeId((ulong)i), "127.0.0.1", nodes[i].PeerEndPoint.Port)) { IsSelf = nodes[i] == node }),
        ];
        var made = new ConcurrentQueue<RequestTrace>();
        await using var traces = new RequestTraces(node, () => members, ReportCollector.OverPeerPort(Eventually.Deadline), 0, all =>
        {
            foreach (RequestTrace one in all) { made.Enqueue(one); }
            return Task.CompletedTask;
        });
        traces.Start();

        // The nodes are asked once, a moment later: one that stands still just then, or was not needed and is behind, is left out or late.
        node.TimesAllRequests = true;
        RequestTrace? trace = null;
        Eventually.True(
            () =>
            {
                long begun = Stopwatch.GetTimestamp();
                RequestTimes times = Nodes.Propose(node, "a 2").Times!;
                var request = new SlowRequest("test", "set", [], Stopwatch.GetElapsedTime(begun), "ok", "", "", times);
                traces.Add(new TracedRequest("set", request, begun, default, Nodes.Shard, []));
                Eventually.True(() => made.TryDequeue(out trace), "the trace");
                return members.All(member => trace!.Parts.Any(part => part.Node == member.Name && part.Name == TraceParts.Sync))
                    && trace!.Parts.Max(static part => part.To) < trace.Parts[0].To + 1_000_000_000;
            },
            "a trace with a part of each node");

        Assert.Equal("n2", trace!.Leader);
        Assert.Equal(("n1", "set"), (trace.Parts[0].Node, trace.Parts[0].Name));
        Assert.All(trace.Parts, static part => Assert.True(part.To >= part.From, part.ToString()));
        Assert.All(members, member => Assert.Contains(trace.Parts, part => part.Node == member.Name && part.Name == TraceParts.Sync));
        Assert.Contains(trace.Parts, part => part.Node == trace.Leader && part.Name == TraceParts.Apply);
        Assert.Equal(trace, traces.Recent.After(0)[^1].Item);

        // What belongs to one request lies together, whichever node has told it.
        Assert.All(trace.Parts, part => Assert.InRange(part.From, trace.Parts[0].From - 1_000_000, trace.Parts[0].To + 1_000_000_000));
    }

    // Goal: a member that is not there costs the others nothing but its own part.
    [Fact]
    public async Task Who_does_not_answer_is_left_out()
    {
        var made = new TaskCompletionSource<RequestTrace>();
        ReportedNode[] members = [new("n1", null) { IsSelf = true }, new("n2", null)];
        var node = new FakeNode { Time = FakeMemberClock.WithoutPauses(maxMilliseconds: 250) };
        await using var traces = new RequestTraces(node, () => members, static (_, _) => throw new IOException("gone"), 0, all =>
        {
            made.TrySetResult(all[0]);
            return Task.CompletedTask;
        });
        traces.Start();
        long now = Stopwatch.GetTimestamp();
        var times = new RequestTimes(new LogIndex(5), now, now + 1000, now + 2000, now + 3000, now + 4000, now + 5000);
        traces.Add(new TracedRequest("set", new SlowRequest("test", "set", [], TimeSpan.FromSeconds(1), "ok", "", "", times), now, default, new ShardId(1), []));
        RequestTrace trace = await made.Task.WaitAsync(Eventually.Deadline);
        Assert.Equal(["set", "queue", "log", "sync", "replicate", "apply"], trace.Parts.Select(static part => part.Name));
    }
}
