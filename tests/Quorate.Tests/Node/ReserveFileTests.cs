using Quorate.Core;
using Quorate.Node.Files;
using Xunit;

namespace Quorate.Tests.Node;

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
}
