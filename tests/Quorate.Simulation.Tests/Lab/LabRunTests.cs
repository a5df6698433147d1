using Quorate.Checking.Disk;
using Quorate.Checking.Live;
using Quorate.Core;
using Quorate.Simulation.Lab;
using Xunit;

namespace Quorate.Simulation.Tests.Lab;

public sealed class LabRunTests
{
    private const int Seeds = 20;

    // Goal: with a model of what others do the verdict is VIOLATED, without it never. Method: the same steps under many seeds.
    [Theory]
    [InlineData("answers-at-once")]
    [InlineData("disks-that-only-say")]
    [InlineData("expiry-by-wall-clock")]
    [Trait("Category", "Long")]
    public void Only_with_a_model_of_others_a_promise_breaks(string name)
    {
        LabModel model = LabModel.All.Single(one => one.Name == name);
        Parallel.For(1, Seeds + 1, seed =>
        {
            var settings = new LabSettings
            {
                Seed = (ulong)seed,
                HasSlowTimers = model == LabModel.AnswersAtOnce, // So that something is on its way when the leader dies.
                HasLocks = model == LabModel.ExpiryByWallClock,
                Load = new() { IsOn = model != LabModel.ExpiryByWallClock, Rate = 30 },
            };
            (bool isViolated, string sentence) = Play(settings);
            Assert.False(isViolated, $"seed {seed}, without the model: {sentence}");
            (isViolated, sentence) = Play(settings with { Models = [model] });
            Assert.True(isViolated, $"seed {seed}, with the model: {sentence}");
        });

        (bool IsViolated, string Sentence) Play(LabSettings settings)
        {
            using var run = new LabRun(settings, static () => []);
            run.RunTo(LoadPlan.KeySetMicros - 100_000); // Just before the clients turn to other keys: no later write hides what is lost.
            run.Verdict.Check();
            Assert.False(run.IsViolated, $"seed {settings.Seed}: before anything was done: {run.Sentence}");
            run.Do(Break);
            run.RunTo(16_000_000);
            run.ReadAllAgain(20_000_000);
            run.Verdict.Check();
            return (run.IsViolated, run.Sentence);
        }

        void Break(SimCluster cluster)
        {
            if (model == LabModel.AnswersAtOnce) { cluster.LeaderOf(ShardId.First)!.Kill(); }
            if (model == LabModel.ExpiryByWallClock) { cluster.Nodes[0].Clock.OffsetMillis = 3_600_000; }
            if (model != LabModel.DisksThatOnlySay) { return; }
            foreach (SimNode node in cluster.Nodes)
            {
                node.Crash(SimCrash.LoseUnsynced);
                node.Start();
            }
        }
    }
}
