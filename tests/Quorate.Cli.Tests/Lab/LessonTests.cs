using System.Text;
using System.Text.Json.Nodes;
using Quorate.Lab.Lessons;
using Quorate.Lab.Lessons.Trials;
using Quorate.Lab.Load;
using Quorate.Lab.Simulation;
using Xunit;

namespace Quorate.Cli.Tests.Lab;

/// <summary>Lessons promise an outcome: one that is not true any more fails here, and those on real processes in the conformance tests.</summary>
public sealed class LessonTests
{
    private const int Seeds = 20;

    public static TheoryData<int> Simulated => [.. Lesson.All.Where(static lesson => lesson.Place == RunFile.Simulation).Select(static lesson => lesson.Number)];

    // Goal: the page can show and do each lesson.
    [Fact]
    public void Each_lesson_is_whole()
    {
        Assert.NotEmpty(Lesson.All);
        Assert.Equal(Lesson.All.Select(static lesson => lesson.Number).Distinct().Order(), Lesson.All.Select(static lesson => lesson.Number));
        foreach (Lesson lesson in Lesson.All)
        {
            Assert.Equal(3, lesson.Json["answers"]!.AsArray().Count);
            Assert.InRange((int)lesson.Json["right"]!, 0, 2);
            Assert.All((string[])["title", "question", "happened"], member => Assert.NotEmpty((string)lesson.Json[member]!));
            Assert.All(lesson.Steps, static step => Assert.NotEmpty((string)step.Json["see"]!));
            Assert.True(lesson.Json["claims"] is not null || lesson.Steps.All(static step => step.Json["claims"] is not null), $"lesson {lesson.Number} claims nothing");
            Assert.NotEmpty(Runs(lesson));
        }
    }

    // Goal: what a lesson in simulation claims comes true, under its own seed and nineteen others.
    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(Simulated))]
    public void A_lesson_keeps_its_word(int number)
    {
        Lesson lesson = Lesson.All.Single(one => one.Number == number);
        foreach ((RunFile run, JsonObject claims) in Runs(lesson))
        {
            Parallel.For(0, Seeds, new ParallelOptions { MaxDegreeOfParallelism = 2 }, seed =>
            {
                RunFile file = run with { Seed = run.Seed + (ulong)seed };
                using var play = new SimPlay(file);
                play.Run.RunTo(SimPlay.MicrosOf(file.End));
                play.Run.Verdict.Check();
                if (claims["gap"] is JsonArray gap)
                {
                    Assert.InRange(LongestGap(play), (double)gap[0]!, (double)gap[1]!);
                }

                if (!play.Run.IsViolated) { play.Run.ReadAllAgain(60_000_000); }
                play.Run.Verdict.Check();
                Assert.True(play.Run.IsViolated == ((string)claims["verdict"]! == "violated"), $"lesson {number}, seed {file.Seed}: {play.Run.Sentence}");
            });
        }
    }

    // Goal: the numbers in the lesson on overload hold. The conformance tests run it with real writes.
    [Fact]
    public void Retries_sustain_an_overload_that_backoff_and_refusals_end()
    {
        var facts = new JsonObject();
        (string Suffix, BusyService Service)[] runs =
            [("", new(false, false)), ("WithBackoff", new(true, false)), ("WithRefusals", new(true, true))];
        foreach ((string suffix, BusyService service) in runs)
        {
            while (!service.IsOver) { service.Tick(); }
            foreach ((string name, JsonNode? value) in service.ToFacts(suffix)) { facts[name] = value!.DeepClone(); }
        }

        JsonNode found = JsonNode.Parse(facts.ToJsonString())!;
        Assert.All(
            Lesson.All.Single(static lesson => lesson.Number == 16).Json["claims"]!.AsObject(),
            claim => Assert.InRange((double)found[claim.Key]!, (double)claim.Value![0]!, (double)claim.Value[1]!));
    }

    // A gap that has not ended counts until now.
    private static double LongestGap(SimPlay play)
    {
        var scene = new JsonObject();
        play.Run.Verdict.AddTo(scene, play.Run.Load, play.Run.Now);
        return scene["load"]!["gaps"]!.AsObject().Select(static gap => gap.Value!.AsArray())
            .Select(gap => ((double?)gap.ElementAtOrDefault(1) ?? play.Run.Now / 1e6) - (double)gap[0]!)
            .DefaultIfEmpty().Max();
    }

    // A lesson as files of runs, as if its reader took two seconds between steps; a step with a run of its own begins the next one.
    private static List<(RunFile Run, JsonObject Claims)> Runs(Lesson lesson)
    {
        var runs = new List<(JsonObject Run, JsonObject Claims)>();
        double now = 0;
        foreach (LessonStep step in lesson.Steps)
        {
            if (runs.Count == 0 || step.New is not null)
            {
                JsonObject run = (step.New ?? lesson.Json["new"])?.DeepClone().AsObject() ?? new JsonObject { ["load"] = lesson.Json["load"]!.DeepClone() };
                (run["lab"], run["mode"], run["steps"]) = (RunFile.Version, lesson.Place, new JsonArray());
                runs.Add((run, (step.Json["claims"] ?? lesson.Json["claims"])!.AsObject()));
                now = 2;
            }

            double last = 0;
            foreach ((double at, JsonObject what) in step.Do)
            {
                if ((string)what["do"]! == "try")
                {
                    Assert.Contains((string)what["way"]!, Trial.All.Single(trial => trial.Name == (string?)what["what"]).Ways);
                    continue;
                }

                JsonNode one = what.DeepClone();
                one["at"] = now + at;
                last = at;
                runs[^1].Run["steps"]!.AsArray().Add(one);
            }

            now += last + (step.Json["wait"]?.GetValue<double>() ?? 0) + 2;
            runs[^1].Run["seconds"] = now;
        }

        return [.. runs.Select(one =>
        {
            var problems = new List<string>();
            RunFile? file = RunFileReader.Read(Encoding.UTF8.GetBytes(one.Run.ToJsonString()), problems);
            Assert.True(file is not null && problems.Count == 0, $"lesson {lesson.Number}: {string.Join(' ', problems)}");
            Assert.Empty(SimPlay.ProblemsOf(file));
            return (file, one.Claims);
        })];
    }
}
