using Quorate.Doors.Common;
using Quorate.S3.Door.Chunks;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

/// <summary>The order in which uploads get memory.</summary>
public sealed class UploadTurnTests
{
    [Fact]
    public void An_upload_does_not_wait_for_all_those_of_another_keyspace()
    {
        var memory = new UploadMemory(new(bytes: 1), DoorScheduler.Pool);
        Task[] many = [.. Enumerable.Range(0, 20).Select(_ => memory.TakeAsync(1, new(2)))];
        Task other = memory.TakeAsync(1, new(3));
        memory.Add(-2);
        Assert.Equal((3, true), (many.Count(static one => one.IsCompleted), other.IsCompleted));
    }
}
