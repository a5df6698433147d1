using Quorate.Node;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class ServerThreadsTests
{
    [Fact]
    public void Threads_are_counted_as_the_system_allows_them_and_none_is_left()
    {
        var started = new List<Thread>();
        int allowed = ServerThreads.ProbeThreadLimit(5, thread =>
        {
            if (started.Count == 3) { throw new InsufficientMemoryException(); } // Thread.Start throws its base class.
            thread.Start();
            started.Add(thread);
        });
        Assert.Equal(3, allowed);
        Assert.DoesNotContain(started, static thread => thread.IsAlive);
    }

    [Theory]
    [InlineData(1, 64_000, 2)]
    [InlineData(8, 64_000, 4)]
    [InlineData(64, 64_000, 8)]
    [InlineData(64, 512, 4)]
    [InlineData(64, 128, 2)]
    public void Job_threads_follow_the_processors_and_the_memory(int processors, long mebibytes, int threads) =>
        Assert.Equal(threads, ServerThreads.DefaultJobThreadCount(processors, mebibytes << 20));

    // Goal: the pool and the sockets together stay below what is allowed, whatever that is, with room for the threads that have their own work.
    [Fact]
    public void What_is_allowed_is_divided_or_said_to_be_too_little()
    {
        int others = 22 + ServerThreads.Cores + ServerThreads.JobThreadCount;
        for (int allowed = others + 8; allowed < 1000; allowed++)
        {
            (int atSockets, int inPool) = ServerThreads.DivideThreads(allowed);
            Assert.InRange(atSockets, 2, 128);
            Assert.InRange(inPool, 4, 256);
            Assert.InRange(atSockets + inPool, 8, allowed - others);
        }

        Assert.Equal(ServerThreads.ThreadsPerCore * ServerThreads.Cores, ServerThreads.DivideThreads(1000).AtSockets);
        IOException refusal = Assert.Throws<IOException>(() => ServerThreads.DivideThreads(others + 7));
        Assert.StartsWith($"the system allows only {others + 7} more threads, and a server needs {others + 8}; raise pids.max", refusal.Message, StringComparison.Ordinal);
    }
}
