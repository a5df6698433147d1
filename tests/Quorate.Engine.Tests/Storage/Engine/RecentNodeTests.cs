using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

public sealed class RecentNodeTests
{
    [Fact]
    public void Hot_rows_are_read_and_scanned_without_searches()
    {
        using var world = new EngineWorld(new EngineOptions());
        Update(rounds: 200);
        long lookups = world.Engine.MemTableSearches.Lookups;
        Update(rounds: 100);
        Assert.InRange(world.Engine.MemTableSearches.Lookups - lookups, 0, 400); // Of 4,000. Keys may share a slot.
        Assert.Null(world.Scan("", ""));
        Assert.InRange(world.Engine.MemTableSearches.Scans, 0, 4); // Of 40.

        void Update(int rounds)
        {
            for (int i = 0; i < 20 * rounds; i++)
            {
                Assert.Null(world.Get($"key{i % 20}"));
                world.Put($"key{i % 20}", $"{i}");
            }
        }
    }

    [Theory]
    [InlineData(1, 4096)]
    [InlineData(2, 1024 * 1024)]
    public void The_owner_and_views_see_their_own_versions_of_hot_rows(ulong seed, int memTableBytes)
    {
        var random = new Prng(seed);
        using var world = new EngineWorld(new EngineOptions { MemTableBytes = memTableBytes });
        for (int step = 0; step < 4000; step++)
        {
            string key = Key();
            Assert.Null(world.Get(key));
            switch (random.Below(40))
            {
                case < 28:
                    world.Put(key, $"{step}");
                    break;
                case < 34:
                    world.Delete(key);
                    break;
                case 34:
                    world.DeleteRange(key, Key());
                    break;
                case 35 or 36:
                    world.Publish();
                    world.Settle();
                    world.CloseView(step);
                    world.OpenView();
                    world.OpenView();
                    break;
                default:
                    Assert.Null(world.ReadViews(key) ?? world.Scan("", ""));
                    break;
            }
        }

        string Key() => $"key{random.Below(30)}";
    }
}
