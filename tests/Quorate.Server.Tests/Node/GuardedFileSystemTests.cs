using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Quorate.Node.Loop;
using Xunit;

namespace Quorate.Server.Tests.Node;

/// <summary>The files of volumes leave the disk's reserve to the log.</summary>
[ExpectsErrors("disk-nearly-full")]
public sealed class GuardedFileSystemTests
{
    private const long MiB = 1024 * 1024;

    [Fact]
    public void A_fast_writer_is_stopped_at_the_reserve_without_the_timer()
    {
        long free = 20 * MiB;
        using var watch = new SpaceMonitor(8 * MiB, () => new(100 * MiB, free), new RecordingLog(), static _ => { });
        using IFile file = new GuardedFileSystem(new SimDisk(), watch.AdmitsWrite).Open("file", OpenMode.Create);
        byte[] frame = new byte[MiB / 4];
        DiskException refusal = Assert.Throws<DiskException>(() =>
        {
            for (; free > 0; free -= frame.Length) { file.Write(0, frame); }
        });
        Assert.Equal(DiskFault.Full, refusal.Fault);
        Assert.InRange(free, 7 * MiB, 8 * MiB);

        free = 20 * MiB;
        watch.Measure();
        file.Write(0, frame);
    }

    [Fact]
    public void Small_files_are_stopped_at_the_reserve_of_inodes_without_the_timer()
    {
        long free = 1000;
        using var watch = new SpaceMonitor(
            8 * MiB, () => new(100 * MiB, 100 * MiB) { TotalInodes = 1000, FreeInodes = free }, new RecordingLog(),
            static _ => { });
        var files = new GuardedFileSystem(new SimDisk(), watch.AdmitsWrite, watch.AdmitsFile);
        DiskException refusal = Assert.Throws<DiskException>(() =>
        {
            for (; free > 0; free--) { files.Open($"file{free}", OpenMode.Create).Dispose(); }
        });
        Assert.Equal((DiskFault.Full, 249), (refusal.Fault, free));
    }
}
