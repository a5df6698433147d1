using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

// Drafts a part of the transaction API, whose own driver reserves, commits and retries.
internal sealed partial class CrossSlotRun
{
    /// <summary>The effects that <see cref="DraftPartAsync"/> has left to commit.</summary>
    public List<DraftPart> Parts { get; private set; } = [];

    /// <summary>True if those have messages.</summary>
    public bool Publishes { get; private set; }

    /// <summary>Makes one attempt of a job with a <see cref="DraftJob.Part"/>, and commits nothing.</summary>
    /// <param name="sharded">The keyspace.</param>
    /// <param name="held">What the driver has reserved, and will have each shard confirm; or null.</param>
    /// <returns>Done if the job has its <see cref="DraftJob.PartStatus"/> and its results.</returns>
    public async ValueTask<CommitResult> DraftPartAsync(Keyspace sharded, KeyReservation? held)
    {
        (_reservation, _needsCurrentViews) = (held, true);
        try
        {
            if (await DraftAndStageAsync(sharded).ConfigureAwait(false) is { } failure) { return failure; }
            Draft draft = _draft!;
            if (_status == DraftStatus.TooLarge) { return new(TransactionStatus.LacksMemory, draft.Error); }
            if (_status != DraftStatus.Done || _drafted[0].PartStatus != TransactionStatus.Done)
            {
                // No shard checks the keys of a refusal, which must not rest on values of different moments.
                return (held is null ? await ConfirmAsync(draft.Checks()).ConfigureAwait(false) : null)
                    ?? (_status == DraftStatus.Done ? CommitResult.Done : new(TransactionStatus.Invalid, draft.Error));
            }

            if (draft.NeedsReservation && held is null) { return Changed; }
            (Parts, Publishes) = (draft.Parts(), draft.Publishes);
            if (Publishes && !await keyspace.Messages.TryPrepareAsync(Parts).ConfigureAwait(false))
            {
                return new(TransactionStatus.Unavailable);
            }

            _copies.ForgetUsed(); // Their leases end if the transaction does not commit.
            return CommitResult.Done;
        }
        finally
        {
            Discard(_copies.End());
        }
    }
}
