using Quorate.Core;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>What a view knows about the writes after an entry.</summary>
public sealed class RecentWriteTests
{
    [Fact]
    public void A_view_misses_no_write_whatever_is_flushed_or_forgotten()
    {
        using var world = new EngineWorld(new() { MemTableBytes = 4096 });
        var random = new Prng(98);
        ulong[] writtenIn = new ulong[10];
        bool[] exists = new bool[writtenIn.Length];
        int proofs = 0;
        for (int entry = 0; entry < 1500; entry++)
        {
            (int key, int action) = (random.Below(writtenIn.Length), random.Below(4));
            if (action == 0) { world.Delete($"k{key}"); }
            else if (action == 1) { world.DeleteRange($"k{key}", $"k{key}."); }
            else { world.Put($"k{key}", "the same value"); }
            world.Publish();
            if (action > 1 || exists[key]) { writtenIn[key] = world.Index; }
            exists[key] = action > 1;
            if (random.Chance(1, 40)) { world.Settle(); }
            if (random.Chance(1, 100)) { world.Engine.ReleaseIdleResources(); }

            using IReadView view = world.Engine.OpenReadView();
            (int asked, ulong after) = (random.Below(writtenIn.Length), (ulong)Math.Max(0, entry - random.Below(8)));
            if (view.MayHaveWritten(new(after), EngineWorld.Bytes($"k{asked}"), EngineWorld.Bytes($"k{asked}\0")))
            {
                continue;
            }

            Assert.True(writtenIn[asked] <= after, $"k{asked} was written in {writtenIn[asked]}, after {after}");
            proofs++;
        }

        Assert.InRange(proofs, 500, 1500);
    }

    // Another replica may have reached entry 1 before entry 2 was even proposed.
    [Fact]
    public void A_step_that_was_published_early_counts_for_its_own_entry()
    {
        using var world = new EngineWorld(new());
        world.Delete("first step of entry 2");
        world.Publish();
        world.Publish();
        using IReadView view = world.Engine.OpenReadView();
        Assert.True(view.MayHaveWritten(new(1), "f"u8, "g"u8));
        Assert.False(view.MayHaveWritten(new(1), "g"u8, "h"u8));
    }
}
