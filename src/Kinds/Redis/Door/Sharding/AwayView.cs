using Quorate.Core;
using Quorate.FrontDoors.Common;

namespace Quorate.Redis.Door;

/// <summary>
/// Stands for a view of a group that another member holds. It has nothing, not even the record of a group that was written to: for its commands that means that only the log can tell,
/// and the way there leads to that member (<see cref="RoutedNodeClient"/>), which answers from a view of its own.
/// </summary>
internal sealed class AwayView : EmptyStore, IReadView
{
    public static new readonly AwayView Instance = new();

    private AwayView()
    {
    }

    /// <inheritdoc/>
    public LogIndex AppliedIndex => LogIndex.Zero;

    /// <inheritdoc/>
    public IStoreReader Flushed => this;

    /// <inheritdoc/>
    public void Dispose()
    {
    }
}
