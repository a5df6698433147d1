using Quorate.Admin;
using Quorate.Core;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>How parallel changes of the cluster's users reach the keyspaces.</summary>
public sealed class UserSpreadingTests
{
    [Fact]
    public async Task Requests_that_arrive_during_a_pass_share_the_next_one()
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        List<TimeSpan> timeouts = [];
        var passes = new SharedPasses(async timeout =>
        {
            timeouts.Add(timeout);
            begun.TrySetResult();
            await release.Task;
            return Pass();
        });
        Task<SpreadPass> first = passes.JoinAsync(TimeSpan.FromSeconds(20));
        await begun.Task;
        Task<SpreadPass>[] later = [.. Enumerable.Range(1, 10).Select(i => passes.JoinAsync(TimeSpan.FromSeconds(i)))];
        release.SetResult();
        await first;
        await Task.WhenAll(later);
        Assert.Equal<TimeSpan>([TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(10)], timeouts);
    }

    [Fact]
    public void Keyspaces_may_confirm_in_different_passes()
    {
        var progress = new SpreadProgress();
        progress.Add(Pass(new("a", new(2), Mark(1), IsDone: true), new("b", new(3), Mark(1), IsDone: false)));
        Assert.Equal("b", Assert.Single(progress.Late));
        progress.Add(Pass(new("a", new(2), Mark(2), IsDone: false), new("b", new(3), Mark(1), IsDone: true)));
        Assert.Empty(progress.Late);
    }

    [Fact]
    public void Only_the_second_copy_after_a_current_mark_proves_a_change()
    {
        var progress = new SpreadProgress();
        Assert.True(progress.Add(Lost(seen: 1, rival: 5)));
        Assert.True(progress.Add(Lost(seen: 5, rival: 6)));
        Assert.Single(progress.Late);
        progress.Add(Lost(seen: 6, rival: 7));
        Assert.Empty(progress.Late);

        static SpreadPass Lost(ulong seen, ulong rival) =>
            Pass(new CopyResult("a", new(2), Mark(seen), IsDone: false, Mark(rival)));
    }

    [Fact]
    public void A_keyspace_without_a_quorum_makes_no_progress()
    {
        var progress = new SpreadProgress();
        SpreadPass pass = Pass(new CopyResult("a", new(2), Mark(1), IsDone: false));
        Assert.False(progress.Add(pass));
        Assert.False(progress.Add(pass));
        Assert.Equal("a", Assert.Single(progress.Late));
    }

    private static AccessVersion Mark(ulong sequence) => new(sequence, sequence, IsLocked: false);

    private static SpreadPass Pass(params CopyResult[] copies) => new(copies, IsLocked: false, []);
}
