using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Keeps the recent polls of stream consumers in two generations, which bounds their memory.</summary>
/// <param name="clock">Decides when a generation ends.</param>
internal sealed class ConsumerPolls(TimeProvider clock) : IConsumerPolls
{
    private const int MaxGenerationSize = 100_000;

    private static readonly TimeSpan MaxGenerationAge = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private Dictionary<ConsumerId, long> _young = [];
    private Dictionary<ConsumerId, long> _old = [];
    private long _begun = clock.GetTimestamp();

    /// <inheritdoc/>
    public void Note(ConsumerId consumer, long time)
    {
        lock (_gate)
        {
            if (_young.Count >= MaxGenerationSize || clock.GetElapsedTime(_begun) > MaxGenerationAge)
            {
                (_old, _young, _begun) = (_young, [], clock.GetTimestamp());
            }

            _young[consumer] = time;
        }
    }

    /// <inheritdoc/>
    public long? LastOf(ConsumerId consumer)
    {
        lock (_gate)
        {
            return _young.TryGetValue(consumer, out long time) || _old.TryGetValue(consumer, out time) ? time : null;
        }
    }
}
