using System.Threading.Channels;
using Quorate.Node;

namespace Quorate.Host;

/// <summary>Lets any thread cut short the pause of a background loop.</summary>
internal sealed class WakeUp
{
    private readonly Channel<bool> _calls = Channel.CreateBounded<bool>(1);

    /// <summary>Ends the current pause, or else the next one.</summary>
    public void Set() => _calls.Writer.TryWrite(true);

    /// <summary>Pauses until <see cref="Set"/> is called, or for about the given time.</summary>
    /// <exception cref="OperationCanceledException">The loop is to stop.</exception>
    public async Task WaitAsync(TimeSpan most, MemberClock time, CancellationToken stop)
    {
        await using ITimer timer = time.Coalescing.CreateTimer(_ => Set(), null, most, Timeout.InfiniteTimeSpan);
        await _calls.Reader.ReadAsync(stop);
    }
}
