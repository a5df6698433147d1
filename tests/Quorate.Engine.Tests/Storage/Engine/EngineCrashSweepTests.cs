using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>
/// One script through all that an engine does with its disk: flushes, deleted ranges, merges within level 0, to the base, of a level and of all, a
/// reclaim, a checkpoint that is copied, and one that is split into two of links, while all this goes on, files deleted behind it. Cut at every change of the disk.
/// </summary>
[Trait("Category", "Long")]
public sealed class EngineCrashSweepTests
{
    private const string Copy = "copy/1";
    private const string Below = "copy/2";
    private const string Above = "copy/3";
    private const string Middle = "k165";
    private const int Parts = 6;

    private static readonly EngineOptions Small = new()
    {
        MemTableBytes = 1 << 20,
        BlockBytes = 256,
        FileBytes = 2048,
        Level0Files = 2,
        Level1Bytes = 8192,
        ManifestBytes = 16384,
        CompressFromLevel = 7, // The script knows how large its files are.
        BulkBytes = 35,
        LargeValueBytes = 30,
    };

    public static TheoryData<int> AllParts => [.. Enumerable.Range(0, Parts)];

    // Goal: whatever is lost, kept or torn of what was not synced, the engine comes back as it was at one publish, not before what it told
    // of; the installed checkpoint is whole or is not there, and is there if it was told; and the engine works on.
    [Theory]
    [MemberData(nameof(AllParts))]
    public void A_cut_at_any_change_leaves_a_publish_and_a_whole_checkpoint_or_none(int part)
    {
        var whole = new Script(new SimDisk());
        whole.Play();
        Assert.Superset(
            new SortedSet<string>(["flush", "compact 0 -> 0", "compact 0 -> 6", "compact 0 -> 5", "compact 5 -> 6", "compact 6 -> 6", "manifest", "clean"]),
            whole.Jobs);
        Assert.Null(whole.World!.Scan("", ""));
        whole.World.CloseAll();
        for (long at = 1 + part; at <= whole.Changes; at += Parts) { CutAt(at); }
    }

    private static void CutAt(long change)
    {
        var disk = new SimDisk { CrashAtChange = change };
        var script = new Script(disk);
        Assert.Throws<SimCrashException>(script.Play);
        script.World?.CloseAll();
        for (ulong outcome = 0; outcome < 4; outcome++)
        {
            SimDisk left = disk.Clone();
            left.Crash(new Prng(outcome + (ulong)change), outcome switch { 0 => SimCrash.LoseUnsynced, 1 => SimCrash.KeepAll, _ => SimCrash.Mixed });
            script.CheckCopies(left, change);
            if (script.World is not { } world) { continue; }
            using var recovered = EngineWorld.Recover(world, left, script.Flushed);
            recovered.Put("k999", "after");
            recovered.Publish();
            recovered.Engine.RequestFullCompaction();
            recovered.Settle();
            Assert.Null(recovered.Reopen(crashSeed: 0));
            using EngineCheckpoint now = recovered.Engine.OpenCheckpoint();
            Assert.Equal(
                now.Files.Select(file => file.Name).Order(StringComparer.Ordinal),
                left.List("shard").Where(static name => !name.StartsWith("MANIFEST", StringComparison.Ordinal)));
        }
    }

    private sealed class Script(SimDisk disk)
    {
        private readonly SortedDictionary<string, (SortedMap Model, bool IsDone)> _copies = new(StringComparer.Ordinal);

        public EngineWorld? World { get; private set; }

        // What the engine has told of.
        public ulong Flushed { get; private set; }

        public long Changes { get; private set; }

        public SortedSet<string> Jobs { get; } = new(StringComparer.Ordinal);

        public void Play()
        {
            EngineWorld world = World = new EngineWorld(Small, disk);
            Fill(world, 0, 130);
            Fill(world, 0, 30);
            EngineCheckpoint checkpoint = world.Engine.OpenCheckpoint();
            _copies[Copy] = (world.Model.Copy(), false);
            for (int round = 0; round < 4; round++)
            {
                world.Put("k000", $"small {round}");
                world.Put("k129", $"small {round}");
                Flush(world);
                if (round == 1) { Install(checkpoint); }
            }

            Fill(world, 100, 330);
            Fill(world, 0, 330);
            Fill(world, 50, 330);
            Link(world);
            for (int i = 0; i < 330; i += 3) { world.Delete($"k{i:000}"); }
            world.DeleteRange("k110", "k170");
            world.Put("k150", "again");
            Flush(world);
            world.Engine.RequestFullCompaction();
            Run(world);
            checkpoint.Dispose();
            Run(world);
            world.Put("k001", "last");
            Flush(world);
            world.Engine.RequestCompactAll();
            Run(world);
            world.Engine.RequestFullCompaction();
            Run(world);
            Changes = disk.Changes;
        }

        public void CheckCopies(SimDisk left, long change)
        {
            foreach ((string directory, (SortedMap model, bool isDone)) in _copies)
            {
                bool isThere = left.Exists($"{directory}/MANIFEST");
                Assert.True(isThere || !isDone, $"change {change}: {directory} was told to be there, and is gone");
                if (!isThere) { continue; }
                using var copy = StorageEngine.Open(left, directory, Small, EngineWorld.Keys);
                Assert.Null(EngineWorld.Compare(copy, model, "", ""));
                copy.RequestFullCompaction();
                while (copy.NextJob() is { } job)
                {
                    job.Run();
                    copy.Complete(job, failed: false);
                }

                Assert.Null(EngineWorld.Compare(copy, model, "", ""));
            }
        }

        private void Fill(EngineWorld world, int from, int to)
        {
            for (int i = from; i < to; i++) { world.Put($"k{i:000}", new string((char)('a' + ((i + to) % 26)), 20 + (i % 30))); }
            Flush(world);
        }

        private void Flush(EngineWorld world)
        {
            world.Publish();
            world.Engine.RequestFlush();
            Run(world);
        }

        private void Run(EngineWorld world)
        {
            while (world.Engine.NextJob() is { } job)
            {
                Jobs.Add(job.Name);
                job.Run();
                world.Engine.Complete(job, failed: false);
                Flushed = world.Engine.Flushed.Index.Value;
            }
        }

        private void Link(EngineWorld world)
        {
            _copies[Below] = (world.Model.Copy("", Middle), false);
            _copies[Above] = (world.Model.Copy(Middle, ""), false);
            using EngineCheckpoint checkpoint = world.Engine.OpenCheckpoint();
            checkpoint.LinkTo(Below, upper: EngineWorld.Bytes(Middle));
            _copies[Below] = (_copies[Below].Model, true);
            checkpoint.LinkTo(Above, lower: EngineWorld.Bytes(Middle));
            _copies[Above] = (_copies[Above].Model, true);
        }

        // As a follower does with what it receives.
        private void Install(EngineCheckpoint checkpoint)
        {
            disk.CreateDirectory(Copy);
            foreach ((string name, long length) in checkpoint.Files)
            {
                byte[] bytes = disk.ReadAll($"shard/{name}");
                Assert.Equal(length, bytes.Length);
                using IFile file = disk.Open($"{Copy}/{name}", OpenMode.Create);
                file.Write(0, bytes);
                file.Sync();
            }

            disk.SyncDirectory(Copy);
            StorageEngine.InstallCheckpoint(disk, Copy, checkpoint.Manifest.Span);
            _copies[Copy] = (_copies[Copy].Model, true);
        }
    }
}
