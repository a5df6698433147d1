using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Live;
using Quorate.Lab;
using Quorate.Lab.Load;
using Quorate.Lab.Simulation;
using Xunit;

namespace Quorate.Cli.Tests.Lab;

public sealed class SimStageTests
{
    private static readonly RunFile Start = new() { Mode = RunFile.Simulation, Seed = 7, Load = new LoadSettings { IsOn = true, Rate = 20 } };

    private static ulong HashOf(SimStage stage) => stage.Shown.Run.Cluster.TraceHash;

    private static void GoTo(SimStage stage, double seconds)
    {
        stage.GoTo((long)(seconds * 1e6));
        stage.Pause(true); // Waits until it is there.
    }

    private static void Do(SimStage stage, LabAction action, string? node = null, string? to = null, double value = 0)
    {
        LabOutcome outcome = stage.Do(at => new RunStep(at, new LabStep(action, at, node, to, value)));
        Assert.True(outcome.IsDone, outcome.Sentence);
    }

    private static RunFile Reread(RunFile file)
    {
        var problems = new List<string>();
        RunFile? read = RunFileReader.Read(Encoding.UTF8.GetBytes(file.ToText()), problems);
        Assert.Empty(problems);
        return read!;
    }

    // Goal: a live run and its file are the same run, event by event: every action, at any moment, and changes of the load.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public void A_live_run_and_its_file_have_one_trace_hash(bool slowTimers)
    {
        using var stage = new SimStage(Start with { HasSlowTimers = slowTimers, HasLocks = true });
        double at = 1.23;
        foreach (LabAction action in LabActions.All.Where(static action => action.Do is not ("restart" or "resume")))
        {
            GoTo(stage, at);
            string node = action == LabActions.Reset ? "n3" : "n1"; // One that still has a connection to n2.
            Do(stage, action, action.Target == LabTarget.All ? null : node, action.Target == LabTarget.Link ? "n2" : null, action.Range.Usual);
            stage.Scene(); // Only looks.
            at += 0.7;
            GoTo(stage, at);
            stage.Step(); // Somewhere between two milliseconds.
            if (action.Do is "kill" or "power-cut") { Do(stage, LabActions.Restart, "n1"); }
            if (action.Do is "pause") { Do(stage, LabActions.Resume, "n1"); }
            at += 1.3;
        }

        Assert.True(stage.Do(step => new RunStep(step, null, stage.Shown.Run.Load with { Clients = 3, HasEventualReads = true })).IsDone);
        GoTo(stage, at + 5);
        RunFile file = Reread(stage.Export());
        using var again = new SimPlay(file);
        again.Run.RunTo(SimPlay.MicrosOf(file.End));
        Assert.Equal(HashOf(stage), again.Run.Cluster.TraceHash);
        Assert.Equal(stage.Shown.Deeds.Select(static deed => deed.Text), again.Deeds.Select(static deed => deed.Text));
    }

    // Goal: a replay that elects another leader kills that leader, restarts the same node, and moves the load with it.
    [Fact]
    public void A_replay_with_another_leader_applies_the_steps_to_that_leader()
    {
        using var stage = new SimStage(Start);
        GoTo(stage, 1);
        string recorded = SimSteps.LeaderOf(stage.Shown.Run)!;
        Assert.True(stage.Do(at => new RunStep(at, null, Start.Load with { TargetNode = recorded })).IsDone);
        Do(stage, LabActions.Kill, recorded);
        GoTo(stage, 2);
        Do(stage, LabActions.Restart, recorded);
        RunFile file = Reread(stage.Export());

        var leaders = new HashSet<string>();
        for (ulong seed = 1; seed <= 8; seed++)
        {
            using var replay = new SimPlay(file with { Seed = seed });
            replay.Run.RunTo(999_000);
            string leader = SimSteps.LeaderOf(replay.Run)!;
            leaders.Add(leader);
            replay.Run.RunTo(2_100_000);
            Assert.Equal(
                [$"{leader} (the leader) was killed", $"{leader} is restarting"],
                replay.Deeds.Skip(1).Select(static deed => deed.Text));
            Assert.Equal(leader, replay.Run.Load.TargetNode);
        }

        Assert.Contains(leaders, leader => leader != recorded);
    }

    // Goal: a lesson can make a lagging run catch up, but never rewinds it or moves a stopped one.
    [Fact]
    public void Reach_only_moves_a_running_simulation_forward()
    {
        using var stage = new SimStage(Start);
        stage.Reach(500_000);
        Do(stage, LabActions.Mend);
        stage.Reach(100_000);
        stage.Pause(true);
        stage.Reach(900_000);
        Do(stage, LabActions.Mend);
        Assert.Equal([0.5, 0.5], stage.File.Steps.Select(static step => step.At));
    }

    // Goal: back in time all is as it was; whoever acts there begins another run, and the first stays.
    [Fact]
    [Trait("Category", "Slow")]
    public void Acting_in_the_past_begins_another_run_and_the_old_one_stays()
    {
        using var stage = new SimStage(Start);
        GoTo(stage, 4);
        ulong atFour = HashOf(stage);
        Do(stage, LabActions.Kill, "leader");
        GoTo(stage, 9);
        ulong atNine = HashOf(stage);

        GoTo(stage, 4);
        Assert.NotEqual(atFour, HashOf(stage)); // The step of that moment is done.
        GoTo(stage, 3);
        Do(stage, LabActions.Isolate, "follower");
        GoTo(stage, 9);
        Assert.NotEqual(atNine, HashOf(stage));
        JsonObject time = stage.Scene()["time"]!.AsObject();
        Assert.Equal(2, (int)time["branch"]!);
        Assert.Equal("""{"1":{"at":0,"end":9},"2":{"at":3,"end":9,"from":1}}""", time["branches"]!.ToJsonString());
        Assert.Equal(["isolate"], stage.File.Steps.Select(static step => step.Do!.Action.Do));

        Assert.True(stage.Show(1));
        stage.Pause(true);
        Assert.Equal(atNine, HashOf(stage));
    }

    // Goal: a step ends with the next message, which the page then shows; nothing runs while time stands.
    [Fact]
    public void A_step_ends_with_the_next_message()
    {
        using var stage = new SimStage(Start with { HasSlowTimers = true, Load = new LoadSettings() });
        GoTo(stage, 2);
        long before = stage.Shown.Run.Now;
        stage.Step();
        JsonObject scene = stage.Scene();
        long now = stage.Shown.Run.Now;
        Assert.InRange(now - before, 1, 500_000);
        Assert.Contains(scene["messages"]!.AsObject(), pair => Math.Abs((double)pair.Value!["arrives"]! - (now / 1e6)) < 0.00001);
        Assert.Equal("good", (string?)scene["summary"]!["level"]);
        Assert.Single(scene["nodes"]!.AsObject(), static node => (string?)node.Value!["groups"]!["1"]!["role"] == "leader");
        while (stage.Advance() != Timeout.InfiniteTimeSpan) { Thread.Yield(); }
        Assert.Equal(now, stage.Shown.Run.Now);
    }

    // Goal: the page sees what was done, as it sees it of real nodes.
    [Fact]
    public void A_scene_shows_what_was_done_to_nodes_and_links()
    {
        using var stage = new SimStage(Start);
        GoTo(stage, 1);
        Do(stage, LabActions.Pause, "n1");
        Do(stage, LabActions.Clock, "n2", value: 5000);
        Do(stage, LabActions.Cut, "n2", "n3");
        GoTo(stage, 2);
        stage.Shown.Run.Verdict.Check();
        JsonObject scene = stage.Scene();
        Assert.False((bool)scene["nodes"]!["n1"]!["up"]!);
        Assert.True((bool)scene["nodes"]!["n1"]!["faults"]!["paused"]!);
        Assert.Equal(5000, (double)scene["nodes"]!["n2"]!["clock"]!);
        Assert.Equal("cut", (string?)scene["links"]!["n3>n2"]!["state"]);
        Assert.Equal("up", (string?)scene["links"]!["n3>n1"]!["state"]);
        Assert.Equal(["n2", "n3"], scene["steps"]!["3"]!["was"]!.AsArray().Select(static name => (string?)name));
        Assert.StartsWith("linearizable so far", (string?)scene["verdict"]!["text"], StringComparison.Ordinal);
    }
}
