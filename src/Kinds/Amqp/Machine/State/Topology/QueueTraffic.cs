using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>What <see cref="QueueTraffic"/> counts. The numbers are stored.</summary>
public enum Flow
{
    /// <summary>A message has entered the queue.</summary>
    Published = 0,

    /// <summary>A message was given to a client.</summary>
    Delivered = 1,

    /// <summary>A message was given to a client again. That also counts as delivered.</summary>
    Redelivered = 2,

    /// <summary>A message was acknowledged.</summary>
    Acknowledged = 3,
}

/// <summary>A queue's rates. They are replicated, so every member reports the same from its first request on.</summary>
public sealed class QueueTraffic
{
    private const int PeriodSeconds = 5;

    private readonly (long Total, int Current, int Previous)[] _flows = new (long, int, int)[4];
    private long _period;

    /// <summary>Returns how often it has happened.</summary>
    public long Total(Flow flow) => _flows[(int)flow].Total;

    /// <summary>Returns the events per second in the last whole period before a Unix time in milliseconds.</summary>
    public double Rate(Flow flow, long now) => (PeriodOf(now) - _period) switch
    {
        -1 or 0 => _flows[(int)flow].Previous, // The reader's clock can be a little behind.
        1 => _flows[(int)flow].Current,
        _ => 0,
    } / (double)PeriodSeconds;

    internal static void Count(QueueState state, LiveQueue queue, Flow flow)
    {
        if (state.Has(FeatureLevel.QueueStatistics))
        {
            (state.Change(queue.Counts).Traffic ??= new()).Add(flow, PeriodOf(state.Now));
        }
    }

    internal static QueueTraffic Read(ref ByteReader from)
    {
        var traffic = new QueueTraffic { _period = from.VarInt() };
        for (int i = 0; i < traffic._flows.Length; i++)
        {
            traffic._flows[i] = (from.VarInt(), from.VarInt32(), from.VarInt32());
        }

        return traffic;
    }

    internal void Write(ByteWriter to)
    {
        to.VarInt(_period);
        foreach ((long total, int current, int previous) in _flows) { to.Numbers(total, current, previous); }
    }

    private static long PeriodOf(long time) => time / (1000 * PeriodSeconds);

    private void Add(Flow flow, long period)
    {
        if (period - _period is not (-1 or 0))
        {
            for (int i = 0; i < _flows.Length; i++)
            {
                _flows[i] = (_flows[i].Total, 0, period == _period + 1 ? _flows[i].Current : 0);
            }

            _period = period;
        }

        _flows[(int)flow].Total++;
        _flows[(int)flow].Current++;
    }
}
