using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class ReserveFileTests
{
    private const long MiB = 1024 * 1024;

    [Fact]
    public void The_file_counts_as_free_goes_on_a_full_disk_and_returns_with_room()
    {
        using var directory = new TempDirectory();
        string path = Path.Combine(directory.Path, ReserveFile.FileName);
        var reserve = new ReserveFile(directory.Path);
        var full = new DiskException(DiskFault.Full, "write", "file", "no space");
        Assert.Equal(90 * MiB, FreeAfterRefill(100)); // It has taken half of a tenth of the disk.
        Assert.Equal(0, FreeAfterRefill(0));
        Assert.False(reserve.TryRelease(new DiskException(DiskFault.Failed, "write", "file", "broken")));
        Assert.True(File.Exists(path));

        Assert.True(reserve.TryRelease(full));
        Assert.Equal(MiB, FreeAfterRefill(1));
        Assert.False(reserve.TryRelease(full));
        Assert.Equal(2 * MiB, FreeAfterRefill(4)); // It has taken half of the room.
        Assert.True(new ReserveFile(directory.Path).TryRelease(full)); // The next run can use it before its first look.

        long FreeAfterRefill(long free) => reserve.Refill(new(200 * MiB, free * MiB), 256 * MiB).FreeBytes;
    }

    [Fact]
    public void Spare_inodes_go_one_at_a_time_and_return_only_above_the_reserve()
    {
        using var directory = new TempDirectory();
        var reserve = new ReserveFile(directory.Path);
        Assert.Equal(16, SparesAfterRefill(1000));
        Assert.True(reserve.TryRelease(new DiskException(DiskFault.Full, "open", "file", "no space")));
        Assert.Equal(15, SparesAfterRefill(1));
        Assert.True(File.Exists(Path.Combine(directory.Path, ReserveFile.FileName)));
        Assert.Equal(16, SparesAfterRefill(1000));

        int SparesAfterRefill(long free)
        {
            reserve.Refill(new(40 * MiB, 40 * MiB) { TotalInodes = 2000, FreeInodes = free }, 256 * MiB);
            return Directory.GetFiles(Path.Combine(directory.Path, ReserveFile.InodeDirectory)).Length;
        }
    }

    // The file system reports much free space all the time.
    [Fact]
    public void A_disk_quota_counts_as_a_full_disk_until_twice_the_file_fits()
    {
        using var directory = new TempDirectory();
        (long quotaLeft, int looks) = (1000 * MiB, 0);
        var reserve = new ReserveFile(directory.Path, (_, bytes) => bytes <= quotaLeft) { OnDiskFull = () => looks++ };
        Assert.NotEqual(0, FreeAfterRefill());
        quotaLeft = 63 * MiB;
        reserve.TryRelease(new DiskException(DiskFault.Full, "write", "file", "quota exceeded"));
        Assert.Equal(1, looks);

        // The trial may have taken the room of a write, which must then be repeated.
        int before = reserve.ReleaseCount;
        Assert.Equal(0, FreeAfterRefill());
        Assert.True(reserve.TryRelease(new DiskException(DiskFault.Full, "write", "file", "quota exceeded"), before));
        quotaLeft = 64 * MiB;
        Assert.NotEqual(0, FreeAfterRefill());

        long FreeAfterRefill() => reserve.Refill(new(10_000 * MiB, 9000 * MiB), 256 * MiB).FreeBytes;
    }
}
