using Quorate.Node;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class IdleScheduleTests
{
    private const long MiB = 1024 * 1024;

    private readonly IdleSchedule _schedule;
    private TimeSpan _worked;
    private long _resident = 80 * MiB;
    private long _requests;
    private long _rested;
    private long _unflushed;

    public IdleScheduleTests() => _schedule = new(() => _resident);

    [Fact]
    public void A_load_is_followed_by_one_collection()
    {
        Load();
        Assert.Equal([IdleAction.FreeBuffers, IdleAction.Collect], Quiet(60));
    }

    [Theory]
    [InlineData(1000, 0)]
    [InlineData(0, 100_000)] // A follower has no requests.
    public void A_load_that_needs_little_CPU_time_is_not_paused(int requests, int writtenBytes)
    {
        Load();
        for (int second = 0; second < 60; second++)
        {
            (_requests, _unflushed) = (_requests + requests, _unflushed + writtenBytes);
            Assert.Equal(IdleAction.None, Second(milliseconds: 50));
        }

        Assert.Equal([IdleAction.FreeBuffers, IdleAction.Collect], Quiet(60));
    }

    // Goal: the last memtable of a load is flushed after that collection, and the process does not grow by it.
    [Theory]
    [InlineData(50)]
    [InlineData(500)]
    public void A_later_flush_is_followed_by_one_more(int flushMilliseconds)
    {
        Load();
        Quiet(10);
        _unflushed = 0;
        Assert.Equal(IdleAction.None, Second(flushMilliseconds));
        Assert.Equal([IdleAction.FreeBuffers, IdleAction.Collect], Quiet(60));
    }

    [Fact]
    public void A_small_flush_is_not_worth_a_collection()
    {
        Load();
        Quiet(10);
        _unflushed -= 3 * MiB;
        Assert.Empty(Quiet(60));
    }

    [Fact]
    public void The_flushes_of_light_writes_cause_no_collection_until_the_writes_stop()
    {
        Quiet(10);
        for (int second = 1; second <= 100; second++)
        {
            _unflushed = second % 16 * MiB;
            Assert.Equal(IdleAction.None, Second(milliseconds: 50));
        }

        Assert.Equal([IdleAction.FreeBuffers, IdleAction.Collect], Quiet(60));
    }

    [Fact]
    public void A_flush_during_heavy_reads_causes_no_collection()
    {
        Load();
        Quiet(10);
        _unflushed = 0;
        for (int second = 0; second < 60; second++) { Assert.Equal(IdleAction.None, Second(milliseconds: 900)); }
    }

    [Theory]
    [InlineData(99, 0)]
    [InlineData(100, 1)]
    public void Many_resting_groups_are_followed_by_one_collection(int groups, int collections)
    {
        Quiet(10);
        _rested = groups;
        Assert.Equal(collections, Quiet(60).Count);
    }

    private void Load()
    {
        (_resident, _unflushed) = (180 * MiB, 14 * MiB);
        Assert.Equal(IdleAction.None, Second(milliseconds: 900));
    }

    // Returns the steps other than None.
    private List<IdleAction> Quiet(int seconds) =>
        [.. Enumerable.Range(0, seconds).Select(_ => Second(milliseconds: 5)).Where(step => step != IdleAction.None)];

    private IdleAction Second(int milliseconds)
    {
        _worked += TimeSpan.FromMilliseconds(milliseconds);
        IdleAction step = _schedule.Next(_worked, _requests, _rested, _unflushed);
        if (step == IdleAction.Collect) { _schedule.OnCollected(); }
        return step;
    }
}
