using System.Runtime.CompilerServices;
using Quorate.Doors.Common;

namespace Quorate.Redis.Door;

/// <summary>
/// Limits the tracked keys of all keyspaces to a quarter of the memory budget. At the limit, the keyspace with the
/// largest table invalidates keys, so keyspaces that compete get equal shares. Thread-safe.
/// </summary>
/// <param name="memory">The budget of all doors.</param>
internal sealed class TrackingMemory(RequestMemory memory)
{
    private const int StepBytes = 16 * 1024;

    private static readonly ConditionalWeakTable<RequestMemory, TrackingMemory> OfBudgets = [];

    private readonly Lock _gate = new();
    private readonly Dictionary<KeyTracking, long> _tables = [];
    private long _bytes;

    /// <summary>Returns the instance that the keyspaces of a budget share.</summary>
    public static TrackingMemory Of(RequestMemory memory) => OfBudgets.GetValue(memory, static one => new(one));

    /// <summary>Counts bytes of a table, or with a negative number releases them.</summary>
    public void Add(KeyTracking table, long bytes)
    {
        memory.Add(bytes);
        lock (_gate)
        {
            _bytes += bytes;
            if ((_tables[table] = _tables.GetValueOrDefault(table) + bytes) == 0) { _tables.Remove(table); }
        }
    }

    /// <summary>Invalidates keys until all tables fit. The caller holds the lock of no table.</summary>
    public void Enforce()
    {
        while (true)
        {
            KeyTracking largest;
            lock (_gate)
            {
                if (_bytes <= memory.Bytes / 4) { return; }
                largest = _tables.MaxBy(static table => table.Value).Key;
            }

            largest.Shrink(StepBytes);
        }
    }
}
