using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>Shows a view through the cursors of <see cref="IReadView.OpenScan"/>. It does not own the view.</summary>
internal sealed class ScanView(IReadView view, Action<byte[]>? skipped) : IReadView
{
    public LogIndex AppliedIndex => view.AppliedIndex;

    public IStoreReader Flushed => view.Flushed;

    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => view.TryGet(key, out value);

    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        view.TryGetFirst(prefix, from, out key, out value);

    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        view.OpenScan(lower, upper, skipped);

    public void Dispose()
    {
    }
}
