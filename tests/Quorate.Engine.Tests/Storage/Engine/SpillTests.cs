using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>Only the owner sees writes that go to files before their publish, and a crash undoes them.</summary>
public sealed class SpillTests
{
    private static readonly EngineOptions Small = new()
    {
        MemTableBytes = 4096,
        FileBytes = 2048,
        BlockBytes = 256,
        Level0Files = 2,
        Level1Bytes = 8192,
    };

    [Fact]
    [Trait("Category", "Long")]
    public void Views_checkpoints_and_crashes_show_whole_publishes_while_jobs_fail()
    {
        int spills = 0;
        for (ulong seed = 1; seed <= 25; seed++)
        {
            var random = new Prng(seed);
            using var world = new EngineWorld(Small);
            for (int step = 0; step < 200; step++)
            {
                for (int i = 0; i < 10; i++) { Write(world, random); }
                world.Engine.Suspend();
                if (world.Engine.IsSpilling) { spills++; }
                world.TakeJobs(random.Below(4));
                if (random.Chance(1, 6)) { world.FailJobs(after: random.Below(4)); }
                for (int i = random.Below(4); i > 0; i--) { world.RunJob(random.Below(4)); }
                if (Look(world, random) is { } wrong) { Assert.Fail($"seed {seed}, step {step}: {wrong}"); }
            }
        }

        Assert.True(spills > 1000, $"only {spills} steps had spilled writes");
    }

    private static void Write(EngineWorld world, Prng random)
    {
        string key = $"{(char)('a' + random.Below(3))}{random.Below(60):00}";
        if (random.Chance(1, 100)) { world.DeleteRange(key, $"{key[0]}z"); }
        else if (random.Chance(1, 5)) { world.Delete(key); }
        else { world.Put(key, $"{random.Next()}".PadRight(80, 'v')); }
    }

    private static string? Look(EngineWorld world, Prng random)
    {
        switch (random.Below(30))
        {
            case 0:
                return world.Reopen(crashSeed: random.Next());
            case 1 or 2:
                world.Publish();
                return null;
            case 3:
                world.OpenCheckpoint();
                return world.InstallCheckpoints();
            case 4:
                world.OpenView();
                string? wrong = world.ReadViews("a00");
                world.CloseView(0);
                return wrong;
            case 5:
                world.Engine.CheckForGarbage(filterDropsMore: false, isShortOfSpace: random.Chance(1, 2));
                return world.Scan("", "");
            default:
                return null;
        }
    }
}
