using Quorate.Core;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Reads all chunk files of a member from its disk, to find damage in those that no client reads.</summary>
internal sealed class ChunkScrub(UpkeepContext context)
{
    // No view stays open while the files are read.
    private const int PageRows = 256;
    private const int MaxWaitTicks = 120;

    private readonly RateLimit _rate = new();

    /// <summary>Checks the files of one replica, and hands the bad ones to its keeper.</summary>
    public async Task RunAsync(VolumeKeeper keeper, CancellationToken stop)
    {
        LocalVolume volume = keeper.Volume;

        // After a restart, the rows of recent chunks appear only when the log has been applied.
        for (int ticks = 0; ticks < MaxWaitTicks && IsBehind(volume); ticks++)
        {
            await context.PauseAsync(UpkeepContext.Tick, stop).ConfigureAwait(false);
        }

        for (LedgerRow[] page = Page(volume, after: null); page.Length > 0; page = Page(volume, page[^1].Id))
        {
            foreach (LedgerRow row in page)
            {
                int? listed = row.Set.FragmentOf(volume.Replica);
                if ((listed ?? keeper.Standby.Fragment) is not { } fragment) { continue; }
                ChunkReport file = await volume.InspectAsync(row.Id, ChunkCheck.Content).ConfigureAwait(false);
                if (file.Status == ChunkStatus.NoReplica) { return; }

                // A standby member has yet to fetch this chunk, or is doing so.
                if (listed is null && file.Status is ChunkStatus.Missing or ChunkStatus.Busy) { continue; }
                int bytes = row.Shape.StoredBytes;
                int? found = volume.FragmentIn(file, row.Shape);
                if (found == fragment) { context.Counters.Add(UpkeepCount.ScrubbedBytes, bytes); }
                else if (listed is not null) { keeper.Suspects.Add(row.Id); }
                else if (found is not null) { keeper.Standby.Doubt(row.Id, isDamaged: false); }
                else
                {
                    context.Counters.Add(UpkeepCount.DamagedFiles, 1);
                    keeper.Standby.Doubt(row.Id, isDamaged: true);
                }

                TimeSpan wait = _rate.Book(bytes, context.Node.Volumes.ScrubBytesPerSecond, context.Now);
                await context.PauseAsync(wait, stop).ConfigureAwait(false);
            }
        }
    }

    private bool IsBehind(LocalVolume volume) =>
        context.Node.StatusOf(volume.Shard) is { } status && status.Applied < status.LastIndex;

    private LedgerRow[] Page(LocalVolume volume, ChunkId? after)
    {
        using IReadView? ledger = context.ReadLocal(volume.Shard);
        return ledger is null ? [] : [.. LedgerQueries.Rows(ledger, after).Take(PageRows)];
    }
}
