using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>All leases, read in steps.</summary>
/// <param name="memory">For the list.</param>
public sealed class LeaseWalk(IReadMemory memory)
{
    // Its place in a list that doubles as it grows, and its message.
    private const long CostOfLease = 128;

    private readonly List<(long Deadline, long Id)> _leases = [];
    private byte[] _from = LeaseStore.Lower.ToArray();

    /// <summary>True if there was no memory for all of them.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Goes on. Parameters and return value: <see cref="RangeWalk.Step"/>'s.</summary>
    public bool Step(IStoreReader view, long bytes)
    {
        if (KvRestore.IsRunning(view)) { return true; }
        using ICursor cursor = view.OpenCursor(_from, LeaseStore.Upper);
        for (bool isValid = cursor.SeekFirst(); isValid && LeaseStore.IsRecord(cursor.Key, out long id); isValid = cursor.Next())
        {
            if (bytes <= 0)
            {
                _from = cursor.Key.ToArray();
                return false;
            }

            IsRefused = !memory.TryTake(CostOfLease);
            if (IsRefused) { return true; }
            bytes -= CostOfLease;
            bool exists = LeaseStore.TryRead(view, id, out LeaseRecord lease);
            Invariant.Holds(exists, $"lease {id} is listed and not there");
            _leases.Add((lease.Deadline, id));
        }

        return true;
    }

    /// <summary>Their ids, the one that ends first first; after the last step, to be called once.</summary>
    public IEnumerable<long> Take()
    {
        _leases.Sort();
        return _leases.Select(static lease => lease.Id);
    }
}

/// <summary>The keys that hang on a lease, in order, read in steps.</summary>
/// <param name="lease">Its id; there need be none of it.</param>
/// <param name="memory">For the keys.</param>
public sealed class LeaseKeyWalk(long lease, IReadMemory memory)
{
    private byte[] _from = [];

    /// <summary>What was found so far.</summary>
    public List<ReadOnlyMemory<byte>> Keys { get; } = [];

    /// <summary>True if there was no memory for all of them.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Goes on. Parameters and return value: <see cref="RangeWalk.Step"/>'s.</summary>
    public bool Step(IStoreReader view, long bytes)
    {
        using var keys = new LeaseKeys.Scan(view, lease, _from);
        while (keys.MoveNext())
        {
            if (bytes <= 0)
            {
                _from = keys.UserKey.ToArray();
                return false;
            }

            byte[] key = keys.UserKey.ToArray();
            IsRefused = !memory.TryTake(RangeWalk.CostOf(key.Length, 0));
            if (IsRefused) { return true; }
            Keys.Add(key);
            bytes -= key.Length + 1;
        }

        return true;
    }
}
