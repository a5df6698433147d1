using Quorate.Core;
using Quorate.Doors.Seeding;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Seeding;

/// <summary>A member's access to the cluster's <see cref="SeedBook"/>. All its failures are transient.</summary>
internal sealed class SeedJournal(INodeClient node)
{
    private static readonly TimeSpan Lease = TimeSpan.FromMilliseconds(SeedBook.LeaseMilliseconds);

    // Once this id is recorded, the marks of restores have no further effect. No keyspace has the empty name.
    private static readonly byte[] MarksHandled = SeedBook.UnrecordedMark("");

    private string Author => $"by {node.Node.Value}";

    /// <summary>Returns the steps that were never applied, or whose edit has been undone.</summary>
    public async Task<SeedStep[]> PendingAsync(SeedStep[] steps, CancellationToken stop)
    {
        using IReadView view = await ReadAsync(ReadLevel.Linearizable, stop);
        return Array.FindAll(steps, step => !IsApplied(view, step));
    }

    /// <summary>True if all steps were applied.</summary>
    public async Task<bool> HasAllAsync(IEnumerable<SeedStep> steps, CancellationToken stop)
    {
        using IReadView view = await ReadAsync(ReadLevel.Linearizable, stop);
        return steps.All(step => IsApplied(view, step));
    }

    /// <summary>Records steps, and renews the lease.</summary>
    public async Task RecordAsync(SeedStep[] steps, CancellationToken stop)
    {
        List<byte[]> ids = [.. steps.Select(static step => IdOf(step, step.Settings))];
        foreach (SeedStep step in steps.Where(static one => one.Update is not null))
        {
            using IReadView view = await ReadAsync(ReadLevel.Local, stop);
            int edit = LastEdit(view, step) + 1;
            ids.AddRange(IdOf(step, edit, ""), IdOf(step, edit, Author), IdOf(step, edit, $"to {step.Settings}"));
        }

        await DemandAsync(ids, stop);
    }

    /// <summary>
    /// Records, without applying them, the steps for data that was restored without a record of its steps. Any of them
    /// could bring back what was deleted. Only the first seed after the restore does this. Returns their number.
    /// </summary>
    public async Task<int> SkipRestoredAsync(IEnumerable<SeedStep> all, CancellationToken stop)
    {
        int skipped = 0;
        using IReadView view = await ReadAsync(ReadLevel.Linearizable, stop);
        if (SeedBook.Contains(view, MarksHandled)) { return 0; }
        Dictionary<string, bool> marks = [];
        IEnumerable<SeedStep> restored = all.Where(
            step => IsMarked(SeedBook.WholeCluster)
                || IsMarked(step.Type == KeyspaceSteps.Type ? step.Name : step.Keyspace));
        foreach (SeedStep[] chunk in restored.Where(step => !IsApplied(view, step)).Chunk(SeedRun.ChunkSize))
        {
            await RecordAsync(chunk, stop);
            skipped += chunk.Length;
        }

        if (marks.ContainsValue(true)) { await DemandAsync([MarksHandled], stop); }
        return skipped;

        bool IsMarked(string keyspace) => marks.TryGetValue(keyspace, out bool isMarked)
            ? isMarked
            : marks[keyspace] = SeedBook.Contains(view, SeedBook.UnrecordedMark(keyspace));
    }

    /// <summary>Waits for the lease, and keeps it during some work, which is cancelled before it can expire.</summary>
    public async Task HoldAsync(Func<CancellationToken, Task> work, CancellationToken stop)
    {
        while (!await TryAsync([], releases: false, stop)) { await AwaitReleaseAsync(stop); }
        using var held = CancellationTokenSource.CreateLinkedTokenSource(stop);
        await using ITimer expiry =
            node.Time.CreateTimer(_ => held.Cancel(), null, Lease * 0.8, Timeout.InfiniteTimeSpan);
        Task working = work(held.Token);
        try
        {
            while (await Task.WhenAny(working, Task.Delay(Lease / 10, node.Time, CancellationToken.None)) != working)
            {
                long sent = node.Time.GetTimestamp();
                if (held.IsCancellationRequested || !await TryAsync([], releases: false, stop)) { continue; }
                TimeSpan left = (Lease * 0.8) - node.Time.GetElapsedTime(sent);
                if (left > TimeSpan.Zero) { expiry.Change(left, Timeout.InfiniteTimeSpan); }
            }

            await working;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw Unavailable("this member has lost its turn");
        }
        finally
        {
            await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await TryAsync([], releases: true, stop);
        }
    }

    private static SeedException Unavailable(string reason) => new(reason) { IsTransient = true };

    private static byte[] IdOf(SeedStep step, string detail) =>
        SeedBook.IdOf(step.Keyspace, step.Type, step.Scope, step.Name, detail);

    private static byte[] IdOf(SeedStep step, int edit, string fact) => IdOf(step, $"\0{edit} {fact}");

    private static int LastEdit(IReadView view, SeedStep step)
    {
        int edit = 0;
        while (step.Update is not null && SeedBook.Contains(view, IdOf(step, edit + 1, ""))) { edit++; }
        return edit;
    }

    // Only the author of the last edit can undo it. Another member with earlier settings may have an outdated file.
    private bool IsApplied(IReadView view, SeedStep step) => SeedBook.Contains(
        view,
        LastEdit(view, step) is > 0 and int edit && SeedBook.Contains(view, IdOf(step, edit, Author))
            ? IdOf(step, edit, $"to {step.Settings}")
            : IdOf(step, step.Settings));

    // It returns after a second at most, because only a command finds out that a lease has expired.
    private async Task AwaitReleaseAsync(CancellationToken stop)
    {
        for (int i = 0; i < 50; i++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), node.Time, stop);
            using IReadView view = await ReadAsync(ReadLevel.Local, stop);
            if (!SeedBook.IsLeased(view)) { return; }
        }
    }

    private async Task DemandAsync(List<byte[]> ids, CancellationToken stop)
    {
        if (!await TryAsync(ids, releases: false, stop)) { throw Unavailable("this member has lost its turn"); }
    }

    private async Task<bool> TryAsync(List<byte[]> ids, bool releases, CancellationToken stop) =>
        await node.ProposeAsync(ShardId.Cluster, SeedBook.Command(node.Node, ids, releases), stop)
            is { Outcome: RequestOutcome.Done, Reply.Span: [1] };

    private async Task<IReadView> ReadAsync(ReadLevel level, CancellationToken stop) =>
        (await node.ReadAsync(ShardId.Cluster, level, stop)).View ?? throw Unavailable("the cluster has no quorum");
}
