using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Divides a batch for several shards into steps, which run one after the other. A step is one draft, or else the
/// consecutive commands that share a route.
/// </summary>
/// <param name="units">The batch.</param>
/// <param name="maxDrafted">The most units in one draft; 0 if there are to be no drafts.</param>
internal sealed class PipelinePlan(List<PipelineUnit> units, int maxDrafted)
{
    /// <summary>What a draft counts for a SET, beside its words.</summary>
    public const int CommandOverhead = 450;

    private const int DraftRounds = 2; // Prepare and Decide, or two rounds of views.

    private readonly int _maxDrafted = maxDrafted;
    private Dictionary<ShardId, string>? _refusals;
    private string? _draftRefusal;
    private int _window = maxDrafted;
    private int _next;
    private int _end; // Of the current step.
    private int _undraftedEnd;

    /// <summary>True once all steps have run.</summary>
    public bool IsDone => _next == units.Count;

    /// <summary>True if the current step is a draft.</summary>
    public bool IsDraft { get; private set; }

    /// <summary>The error of the current step, if an earlier one has waited in vain for the same shards.</summary>
    public string? Refusal => MayDraft ? null : units[_next].Route switch
    {
        Route.OneShard => _refusals?.GetValueOrDefault(units[_next].Shard.Shard),
        Route.CrossSlot => _draftRefusal,
        _ => null,
    };

    private bool MayDraft => _next >= _undraftedEnd && _refusals is null;

    /// <summary>Chooses the next step, and returns the number of its commands.</summary>
    public int BeginStep()
    {
        IsDraft = MayDraft && TryChooseDraft();
        if (!IsDraft)
        {
            _end = _next + 1;
            while (_end < units.Count && units[_next].SharesStepWith(units[_end])) { _end++; }
        }

        int count = 0;
        for (int i = _next; i < _end; i++) { count += units[i].Count; }
        return count;
    }

    /// <summary>Notes that the commands of the step have their replies.</summary>
    /// <param name="refusal">The error that they got because their shard has refused them, or null.</param>
    public void EndStep(string? refusal)
    {
        // A shard that lacks space answers at once, and still serves reads and deletions.
        if (refusal?.StartsWith("OOM", StringComparison.Ordinal) == false && units[_next].Route == Route.OneShard)
        {
            (_refusals ??= [])[units[_next].Shard.Shard] = refusal;
        }

        _next = _end;
        _window = Math.Min(_maxDrafted, _window + (_window / 4) + 1);
    }

    /// <summary>Notes that the draft had no effect. No command may fail because of its neighbours.</summary>
    public void NoteRefused(CommitResult draft)
    {
        if (draft.IsAtLimit && draft.Status != TransactionStatus.NoSpace) { _window = (_end - _next) / 2; }
        else { (_undraftedEnd, _draftRefusal) = (_end, draft.IsAtLimit ? null : draft.Error); }
    }

    // Returns false if the next commands take no more rounds without a draft.
    private bool TryChooseDraft()
    {
        (long bytes, int rounds) = (0, 0);
        for (_end = _next; _end < units.Count && _end - _next < _window && units[_end].MayDraft; _end++)
        {
            PipelineUnit unit = units[_end];
            bytes += unit.Bytes + (CommandOverhead * (unit.IsTransaction ? unit.Count - 2L : 1));
            if (bytes > CrossSlotJob.FreeBytes) { break; }
            if (_end > _next && units[_end - 1].SharesStepWith(unit)) { continue; }
            rounds += unit.Route == Route.CrossSlot ? DraftRounds : 1;
        }

        return rounds > DraftRounds;
    }
}
