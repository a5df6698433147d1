using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Kafka.Door.Changes;

/// <summary>
/// What a consumer gets who begins before the history that is kept: of each key its last version, in the order of their revisions, then all changes since. All of it is of one view,
/// so a compaction meanwhile takes nothing away: else he would never hear that a key is gone which he has got already.
/// </summary>
internal sealed class StateReading : IDisposable
{
    private const int MostBytes = 32 * 1024 * 1024; // Of memory for all who read so.
    private const int LeastBytes = 256 * 1024;
    private const long MostLooked = 16 * 1024 * 1024; // Of the store for one request, some hundredths of a second.
    private static readonly TimeSpan MostIdle = TimeSpan.FromMinutes(1); // The view keeps files that others need no more.
    private static readonly TimeSpan Longest = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private readonly IReadView _view;
    private readonly long _dropped;
    private readonly RevisionGaps _gaps;
    private readonly KvStateReader _state;
    private readonly RequestMemory _memory;
    private readonly int _bytes;
    private readonly MemberClock _time;
    private readonly ITimer _idle;
    private readonly long _until;
    private bool _isDisposed;

    /// <param name="view">From now on this one's.</param>
    /// <param name="others">How many share the memory.</param>
    /// <param name="memory">The budget. A reading with less memory takes more passes over the keys.</param>
    /// <param name="time">The member's clock.</param>
    /// <param name="ended">Called when nobody has asked for long.</param>
    public StateReading(IReadView view, int others, RequestMemory memory, MemberClock time, Action ended)
    {
        _view = view;
        _dropped = KvQueries.DroppedBelow(view);
        _gaps = RevisionGaps.Read(view);
        long free = memory.QueuedBytes - memory.Taken;
        (_memory, _bytes) = (memory, (int)Math.Max(LeastBytes, Math.Min(MostBytes / (others + 1), free / 4)));
        _state = new KvStateReader(view, _dropped, _bytes);
        memory.Add(_bytes);
        (_time, _until) = (time, time.Milliseconds + (long)Longest.TotalMilliseconds);
        _idle = time.CreateTimer(_ => ended(), null, MostIdle, Timeout.InfiniteTimeSpan);
    }

    /// <summary>True if it is still open, and its view has records from an offset on.</summary>
    public bool Has(long offset)
    {
        lock (_gate) { return !_isDisposed && offset < KeyChanges.NextIn(_view) && _time.Milliseconds <= _until; }
    }

    /// <summary>Adds records from an offset on.</summary>
    /// <param name="offset">Where to begin.</param>
    /// <param name="to">Gets them.</param>
    /// <param name="isUnfinished">True if it has to be asked again for all that there is room for.</param>
    /// <returns>False if it has nothing there, or has taken too long.</returns>
    public bool TryCopy(long offset, ChangeBatches to, out bool isUnfinished)
    {
        lock (_gate)
        {
            isUnfinished = false;
            if (!Has(offset)) { return false; }
            _idle.Change(MostIdle, Timeout.InfiniteTimeSpan);
            if (ChangeOffset.RevisionOf(_gaps, offset) < _dropped && !CopyState(offset, to))
            {
                isUnfinished = true;
                return true;
            }

            KeyChanges.Copy(_view, Math.Max(offset, ChangeOffset.Of(_gaps, _dropped, number: 0)), to);
            return to.Bytes > 0;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_isDisposed) { return; }
            _isDisposed = true;
            _memory.Add(-_bytes);
            _idle.Dispose();
            _view.Dispose();
        }
    }

    // True if all of it was told, so that changes can follow.
    private bool CopyState(long offset, ChangeBatches to)
    {
        long bytes = MostLooked;
        _state.Seek(ChangeOffset.RevisionOf(_gaps, offset), ChangeOffset.NumberOf(offset));
        while (_state.MoveNext(ref bytes))
        {
            KeyValueRecord record = _state.Read();
            long at = ChangeOffset.Of(_gaps, _state.Revision, _state.Number);
            (string, ReadOnlyMemory<byte>?) revision = ("revision", ChangeBatches.Digits(_state.Revision));
            if (!to.TryAdd(at, time: null, record.Key, record.Value, revision)) { return false; }
        }

        return _state.IsAtEnd;
    }
}
