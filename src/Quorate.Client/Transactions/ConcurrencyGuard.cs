using System.Numerics;

namespace Quorate.Client.Calls;

/// <summary>How a callback uses a <see cref="Place"/>.</summary>
internal enum AccessKind
{
    /// <summary>It reads the value.</summary>
    Read,

    /// <summary>It changes the stored value, as an increment does. Such changes do not lose each other.</summary>
    Change,

    /// <summary>It replaces or deletes the value.</summary>
    Overwrite,
}

/// <summary>What a read or a write touches in its keyspace.</summary>
/// <param name="Key">The identity of a key, an item or an offset. Null stands for all of them.</param>
/// <param name="Field">A field of a hash. Null stands for the whole value.</param>
internal readonly record struct Place(object? Key, Blob? Field = null)
{
    public bool Overlaps(Place other) => Key is null || other.Key is null
        || (Key.Equals(other.Key) && (Field is null || other.Field is null || Field == other.Field));
}

/// <summary>
/// Notices when the concurrent tasks of one callback may have a result that no serial order of them has. The caller
/// holds the transaction's gate.
/// </summary>
/// <remarks>
/// .NET does not identify a task, so each access has three partial views of the accesses that have led to it. The
/// execution context reaches every thread, but forgets what an async method has done when that returns. The
/// <see cref="CallbackContext"/> remembers that, but is lost in Task.Run and after ConfigureAwait(false). There, the
/// thread that hands out an answer runs the task until it waits for something else. A set of accesses is a number with
/// one bit for each.
/// </remarks>
internal sealed class ConcurrencyGuard(CallbackRun run)
{
    private static readonly AsyncLocal<(CallbackRun? Run, BigInteger Past)> Flow = new();

    private readonly List<Access> _accesses = [];

    // All reads, and those without an answer.
    private BigInteger _reads;
    private BigInteger _open;

    // The accesses that a conflicting one has followed without having them in its past, for each view.
    private BigInteger _passedInFlow;
    private BigInteger _passedInContext;
    private BigInteger _passedInAnswer;

    /// <summary>True while a read has no answer.</summary>
    public bool IsReading => !_open.IsZero;

    /// <summary>Records an access, and returns false if it makes the result doubtful.</summary>
    /// <remarks>The methods between the callback and this one must not be async, or the flow forgets it.</remarks>
    public bool TryAdd(TransactionPart part, AccessKind kind, Place[] places, out BigInteger bit)
    {
        var access = new Access(bit = BigInteger.One << _accesses.Count, part, kind, places);
        List<Access> related = _accesses.FindAll(access.Overlaps);
        BigInteger conflicts = related.Where(one => one.Kind != kind || kind == AccessKind.Overwrite)
            .Aggregate(BigInteger.Zero, static (all, one) => all | one.Bit);
        (var context, var answer) = (CallbackContext.Of(run), CallbackContext.AnswerOf(run));
        BigInteger flow = Flow.Value.Run == run ? Flow.Value.Past : BigInteger.Zero;
        BigInteger past = flow | (context?.Past ?? BigInteger.Zero);
        BigInteger answered = flow | (answer?.Past ?? BigInteger.Zero);
        bool isSafe = (conflicts & _open & ~flow).IsZero
            && !MayCloseCycle(kind, conflicts, flow, _passedInFlow)
            && (context is null || !MayCloseCycle(kind, conflicts, past, _passedInContext))
            && (answer is null || !MayCloseCycle(kind, conflicts, answered, _passedInAnswer))
            && (kind == AccessKind.Read || !MayLoseUpdate(related, past | answered));

        _accesses.Add(access);
        _passedInFlow |= conflicts & ~flow;
        if (context is not null) { _passedInContext |= conflicts & ~past; }
        if (answer is not null) { _passedInAnswer |= conflicts & ~answered; }
        Flow.Value = (run, flow | bit);

        // Tasks that start together share a context, so a read enters the past of a context only with its answer.
        if (kind == AccessKind.Read) { (_reads, _open) = (_reads | bit, _open | bit); }
        else { CallbackContext.Note(run, bit); }

        return isSafe;
    }

    /// <summary>Notes that a read has its answer, or has failed.</summary>
    public void EndRead(BigInteger bit) => _open &= ~bit;

    // This needs no view of the reads. Several have seen one value, and another task has already written after them.
    private static bool MayLoseUpdate(List<Access> related, BigInteger past)
    {
        (int fresh, int outdated, BigInteger lastWrite) = (0, 0, BigInteger.Zero);
        foreach (Access access in related)
        {
            if (access.Kind == AccessKind.Read) { fresh++; }
            else { (fresh, outdated, lastWrite) = (0, outdated + Math.Max(fresh - 1, 0), access.Bit); }
        }

        return fresh == 0 && outdated > 0 && (past & lastWrite).IsZero;
    }

    // Another task has come after this one, which now comes after another or writes with an outdated read.
    private bool MayCloseCycle(AccessKind kind, BigInteger conflicts, BigInteger past, BigInteger passed) =>
        (!(past & passed).IsZero && !(conflicts & ~past).IsZero)
        || (kind != AccessKind.Read && !(past & passed & _reads).IsZero);

    private sealed record Access(BigInteger Bit, TransactionPart Part, AccessKind Kind, Place[] Places)
    {
        public bool Overlaps(Access other) =>
            Part == other.Part && Array.Exists(Places, place => Array.Exists(other.Places, place.Overlaps));
    }
}
