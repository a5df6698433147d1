using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

// Carries the pieces of large collections from one shard to another, one at a time.
internal sealed partial class CrossSlotRun
{
    private const int MaxRestarts = 8; // After so many, a copy no longer extends the transaction's time.

    private readonly StagedCopies _copies = new(keyspace.Staging);
    private int _restarts;

    // Runs drafts until one has had all its rows and copies. Returns null then, or else the attempt's result.
    private async ValueTask<CommitResult?> DraftAndStageAsync(Keyspace sharded)
    {
        CommitResult? failure = await DraftAsync(sharded).ConfigureAwait(false);
        while (failure is null && _status == DraftStatus.Incomplete)
        {
            failure = await StageAsync(sharded).ConfigureAwait(false)
                ?? await DraftAsync(sharded).ConfigureAwait(false);
        }

        return failure;
    }

    // Continues the copy that the last draft wants. Returns null once it is complete, or else the attempt's result.
    private async ValueTask<CommitResult?> StageAsync(Keyspace sharded)
    {
        var tooLarge = new CommitResult(TransactionStatus.LacksMemory, Draft.TooLarge);
        if (jobs.Length > 1) { return tooLarge; }
        if (_draft!.NeedsReservation && _reservation?.Covers(_draft) != true) { return Changed; }
        (StagedCopy copy, int pageBytes) = (_copies.Wanted!, keyspace.Staging.PieceBytes);
        (ShardId source, ShardId target) = (sharded.ShardOf(copy.SourceSlot), sharded.ShardOf(copy.TargetSlot));
        while (!copy.IsVoid && !copy.IsComplete)
        {
            ReadOnlyMemory<byte> command = copy.Begin();
            if (copy.HasBegun)
            {
                var page = await keyspace.ShardClient
                    .QueryAsync(source, RedisQueries.Page(copy.Question(pageBytes, Allowance - pageBytes)))
                    .ConfigureAwait(false);
                if (!page.IsDone) { return new(TransactionStatus.Unavailable); }
                if (page.Value.Span[0] != (byte)SourceStatus.Done) { return Moved; }
                if (StagedCopy.LacksRoom(page.Value.Span)) { return tooLarge; }
                command = copy.PieceOf(page.Value.Span);
            }

            ProposeResult stored = await keyspace.ShardClient.ProposeOrWaitAsync(target, command).ConfigureAwait(false);
            if (stored.Outcome is RequestOutcome.NoSpace or RequestOutcome.OverQuota) { return CommitResult.NoSpace; }
            if (stored.Outcome != RequestOutcome.Done) { return new(TransactionStatus.Unavailable); }
            if (copy.Take(stored.Reply.Span) == SourceStatus.Moved) { return Moved; }
            if (_restarts < MaxRestarts) { Transaction.Extend(); }
        }

        return copy.IsVoid ? Changed : null;
    }

    // Gives copies up, without waiting. If that fails, their leases end.
    private void Discard(List<StagedCopy> copies)
    {
        if (copies.Count == 0 || keyspace.Sharded is not { } sharded) { return; }
        _restarts++;
        foreach (StagedCopy copy in copies)
        {
            _ = keyspace.ShardClient.ProposeOrWaitAsync(sharded.ShardOf(copy.TargetSlot), copy.Discard()).AsTask();
        }
    }
}
