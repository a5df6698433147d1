namespace Quorate.Amqp.Machine;

/// <summary>
/// The ranges of orders in which a queue may have ready messages. Reads skip the deleted rows between them, which
/// would otherwise follow every requeued or urgent message. This only saves reads, and differs between replicas.
/// </summary>
internal sealed class ReadyRanges
{
    private const int MaxRanges = 32;
    private const int MinGap = 64;

    private readonly List<(long From, long To)> _ranges = [(0, long.MaxValue)];

    /// <summary>The first range, which excludes its end; null if the queue has no ready message.</summary>
    public (long From, long To)? First => _ranges.Count > 0 ? _ranges[0] : null;

    /// <summary>Notes the order of the first message in the first range; null if that range is empty.</summary>
    public void Advance(long? order)
    {
        if (order is { } from) { _ranges[0] = (from, _ranges[0].To); }
        else { _ranges.RemoveAt(0); }
    }

    public void Add(long order)
    {
        int before = _ranges.Count - 1;
        while (before >= 0 && _ranges[before].From > order) { before--; }
        if (before >= 0 && order - _ranges[before].To < MinGap)
        {
            _ranges[before] = (_ranges[before].From, Math.Max(_ranges[before].To, order + 1));
            return;
        }

        _ranges.Insert(before + 1, (order, order + 1));
        if (_ranges.Count <= MaxRanges) { return; }
        int closest = 1;
        for (int i = 2; i < _ranges.Count; i++)
        {
            if (GapBefore(i) < GapBefore(closest)) { closest = i; }
        }

        _ranges[closest - 1] = (_ranges[closest - 1].From, _ranges[closest].To);
        _ranges.RemoveAt(closest);
    }

    private long GapBefore(int index) => _ranges[index].From - _ranges[index - 1].To;
}
