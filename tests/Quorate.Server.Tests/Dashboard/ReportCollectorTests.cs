using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

public sealed class ReportCollectorTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    private readonly FakeTime _time = new();

    // Answers as a node does, with two events that it gives only to who does not have them.
    private byte[] Answer(string node, ReadOnlyMemory<byte> question, ulong run = 1)
    {
        ReportQuestion asked = ReportQuestion.Read(question.Span)!.Value;
        long known = asked.Run == run ? asked.Events : 0;
        JsonObject report = Told.Cluster(3).First(seen => seen.Name == node).Report!;
        report["run"] = run;
        report["now"] = _time.Now.TotalMilliseconds + 5000;
        report["events"] = new JsonArray([.. new long[] { 1, 2 }.Where(number => number > known).Select(number => (JsonNode)new JsonArray(number, 1000 - number, "became-leader", "info", $"{node} {run} {number}"))]);
        return ReportQuestion.WriteAnswer(report);
    }

    private ReportCollector Collector(ReportAsk ask, params string[] names) => Collector(ask, () => names);

    private ReportCollector Collector(ReportAsk ask, Func<string[]> names) =>
        new(() => [.. names().Select(static name => new ReportedNode(name, null))], ask, Interval)
        {
            Time = new FakeMemberClock(_time),
            WallClock = _time,
        };

    // The collector's task runs within Advance, because a pool thread has no synchronization context.
    private Task PassAsync(int intervals) => Task.Run(() => _time.Advance(intervals * Interval));

    private Task PassUntilAsync(Func<bool> condition, string what) => Eventually.TrueAsync(
        async () =>
        {
            await PassAsync(1);
            return condition() && _time.Timers == 1;
        },
        what);

    private static string[] Events(JsonObject scene) => [.. scene["events"]!.AsObject().Select(static one => (string)one.Value!["text"]!).Order(StringComparer.Ordinal)];

    [Fact]
    public async Task Events_of_all_nodes_come_once_and_again_after_a_restart()
    {
        ulong run = 1;
        await using ReportCollector collector = Collector((node, question) => Answer(node.Name, question, run), "n1", "n2");
        await collector.AskAsync();
        await collector.AskAsync();
        collector.Add("you", "cut", "n1-n2");
        Assert.Equal(["n1 1 1", "n1 1 2", "n1-n2", "n2 1 1", "n2 1 2"], Events(collector.Scene("above")));

        run = 2;
        await collector.AskAsync();
        Assert.Equal(9, Events(collector.Scene("above")).Length);
    }

    // Goal: there is a place for traces as soon as a node says that it traces, and each comes once.
    [Fact]
    public async Task Traces_come_once_from_those_who_trace()
    {
        JsonArray? traces = null;
        await using ReportCollector collector = Collector(
            (node, question) =>
            {
                JsonObject report = ReportQuestion.ReadAnswer(Answer(node.Name, question))!;
                if (traces is not null) { report["traces"] = new JsonArray([.. traces.Where(one => (long)one![0]! > ReportQuestion.Read(question.Span)!.Value.Traces).Select(static one => one!.DeepClone())]); }
                return ReportQuestion.WriteAnswer(report);
            },
            "n1");
        await collector.AskAsync();
        Assert.Null(collector.Scene("above")["traces"]);
        traces = new JsonArray();
        await collector.AskAsync();
        Assert.Empty(collector.Scene("above")["traces"]!.AsObject());
        traces.Add(new JsonArray(1L, 50L, new JsonObject { ["call"] = "KV/Put" }));
        await collector.AskAsync();
        await collector.AskAsync();
        Assert.Equal(("KV/Put", "n1"), ((string?)collector.Scene("above")["traces"]!["1"]!["call"], (string?)collector.Scene("above")["traces"]!["1"]!["node"]));
        Assert.Single(collector.Scene("above")["traces"]!.AsObject());
    }

    [Fact]
    public async Task A_node_that_hangs_holds_up_nobody()
    {
        using var hanging = new ManualResetEventSlim();
        int asked = 0;
        await using ReportCollector collector = Collector(
            (node, question) =>
            {
                if (node.Name == "n1") { hanging.Wait(Eventually.Deadline); }
                else { Interlocked.Increment(ref asked); }
                return Answer(node.Name, question);
            },
            "n1", "n2");
        using (collector.Watch()) { await PassUntilAsync(() => Volatile.Read(ref asked) > 5, "the other one to be asked again and again"); }
        JsonNode nodes = collector.Scene("above")["nodes"]!;
        Assert.Equal((null, true), ((bool?)nodes["n1"]!["up"], (bool?)nodes["n2"]!["up"]));
        hanging.Set();
    }

    [Fact]
    public async Task Nobody_is_asked_while_nobody_looks()
    {
        int asked = 0;
        ReportCollector collector = Collector((node, question) => Answer(node.Name, question, (ulong)Interlocked.Increment(ref asked)), "n1");
        await using (collector)
        {
            Assert.Equal(0, asked);
            IDisposable watch = collector.Watch();
            await PassUntilAsync(() => Volatile.Read(ref asked) > 1, "questions");
            watch.Dispose();
            watch.Dispose(); // Twice is once.
            using (collector.Watch()) { }
            await collector.AskAsync(); // No question is in progress after this.
            int before = asked;
            await PassAsync(20);
            Assert.Equal((before, 0), (Volatile.Read(ref asked), _time.Timers));
        }
    }

    [Fact]
    public async Task A_node_that_fails_stays_as_it_was_and_comes_back()
    {
        bool fails = false;
        await using ReportCollector collector = Collector((node, question) => fails ? throw new IOException("gone") : Answer(node.Name, question), "n1");
        await collector.AskAsync();
        Assert.Equal(5000, (double?)collector.Scene("above")["nodes"]!["n1"]!["clock"]);

        fails = true;
        await collector.AskAsync();
        Assert.True((bool)collector.Scene("above")["nodes"]!["n1"]!["up"]!); // Once may be chance.
        await collector.AskAsync();
        JsonNode gone = collector.Scene("above")["nodes"]!["n1"]!;
        long since = (long)gone["since"]!;
        Assert.Equal((false, 100), ((bool)gone["up"]!, (int)gone["groups"]!["1"]!["last"]!));
        await PassAsync(1);
        await collector.AskAsync();
        Assert.Equal(since, (long)collector.Scene("above")["nodes"]!["n1"]!["since"]!);

        fails = false;
        await collector.AskAsync();
        Assert.True((bool)collector.Scene("above")["nodes"]!["n1"]!["up"]!);
    }

    [Fact]
    public async Task Nodes_come_and_go()
    {
        string[] names = ["n1", "n2"];
        await using ReportCollector collector = Collector((node, question) => Answer(node.Name, question), () => names);
        await collector.AskAsync();
        names = ["n3", "n2"];
        await collector.AskAsync();
        Assert.Equal(["n3", "n2"], collector.Scene("above")["nodes"]!.AsObject().Select(static node => node.Key));
    }
}
