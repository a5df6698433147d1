using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Quorate.Node;
using Quorate.StateMachines.Cluster;

namespace Quorate.Doors.Limits;

/// <summary>The throttles of one member, which all its doors share. Thread-safe.</summary>
internal sealed class KeyspaceThrottles
{
    private const int MinSweepCount = 64;

    private static readonly ConditionalWeakTable<INodeClient, KeyspaceThrottles> OfNodes = [];

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, KeyspaceThrottle> _byName = new(StringComparer.Ordinal);
    private readonly HashSet<string> _kept = [KeyspaceRules.DefaultName];
    private readonly INodeClient _node;
    private readonly TimeProvider _clock;
    private int _sweepCount = MinSweepCount;

    private KeyspaceThrottles(INodeClient node, TimeProvider clock) => (_node, _clock) = (node, clock);

    /// <summary>Those of the existing keyspaces that clients have used.</summary>
    public IEnumerable<KeyspaceThrottle> All => _byName.Values.Where(throttle => Exists(throttle.Name));

    /// <summary>Returns the throttles of a member.</summary>
    /// <param name="node">The member.</param>
    /// <param name="clock">Its clock, if that is not the system's. The first call decides.</param>
    public static KeyspaceThrottles Of(INodeClient node, TimeProvider? clock = null) =>
        OfNodes.GetValue(node, member => new(member, clock ?? member.Time));

    /// <summary>Returns the throttle of a keyspace that a client has named, or null if it does not exist.</summary>
    public KeyspaceThrottle? Find(string name) =>
        !Exists(name) ? null : _byName.TryGetValue(name, out KeyspaceThrottle? known) ? known : For(name);

    /// <summary>Returns the throttle of a keyspace. It is forgotten some time after the keyspace is deleted.</summary>
    public KeyspaceThrottle For(string name)
    {
        lock (_gate)
        {
            if (_byName.TryGetValue(name, out KeyspaceThrottle? known)) { return known; }
            if (_byName.Count >= _sweepCount) { Sweep(); }
            return _byName[name] = new(name, () => _node.Keyspaces, _clock);
        }
    }

    /// <summary>Returns the throttle of a port's keyspace, which may be deleted and created again.</summary>
    public KeyspaceThrottle Keep(string name)
    {
        lock (_gate)
        {
            _kept.Add(name);
            return For(name);
        }
    }

    private bool Exists(string name) =>
        name == KeyspaceRules.DefaultName || _node.Keyspaces.FindIncludingRestoring(name) is not null;

    private void Sweep()
    {
        foreach (string name in _byName.Keys)
        {
            if (!_kept.Contains(name) && !Exists(name)) { _byName.TryRemove(name, out _); }
        }

        _sweepCount = Math.Max(MinSweepCount, 2 * _byName.Count);
    }
}
