using Quorate.Core;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// The hash of what can be read: revisions, of each key the versions from its newest at or below the compacted revision on,
/// the index of changes from the compacted revision on, leases, users, alarms, keyspaces and members.
/// What a compaction filter may drop does not count, whether it did or not; nor what comparisons of replicas note (<see cref="CheckBook"/>).
/// </summary>
internal sealed class KvStateHash : IStateHasher
{
    /// <summary>As <see cref="Format"/>.</summary>
    public const int Number = 1;

    // First byte of the keys of each part, and the first byte behind them.
    private static readonly (byte Lower, byte Upper)[] Parts =
    [
        (VersionKeys.Kind, VersionKeys.AfterAll[0]),
        (ChangeKeys.Kind, ChangeKeys.AfterAll[0]),
        (LeaseStore.Lower[0], LeaseStore.Upper[0]),
        (AuthStore.Lower[0], AuthStore.Upper[0]),
        (AlarmStore.Kind, AlarmStore.AfterAll[0]),
        (KeyspaceBook.Lower[0], KeyspaceBook.Upper[0]),
        (MemberStore.Lower[0], MemberStore.Upper[0]),
    ];

    private KvCompactionFilter? _visible;
    private int _part;
    private byte[] _from = []; // The key at which the next step goes on; empty at the start of a part.
    private StateHash _hash;

    /// <inheritdoc/>
    public int Format => Number;

    /// <inheritdoc/>
    public ulong Value => _hash.Value;

    /// <inheritdoc/>
    public bool Step(IStoreReader store, long bytes)
    {
        if (_visible is null)
        {
            KvMeta meta = KvMeta.Read(store);
            _hash.Add(unchecked((ulong)meta.Current));
            _hash.Add(unchecked((ulong)meta.Compacted));
            _visible = new KvCompactionFilter(meta.Compacted);
        }

        while (bytes > 0)
        {
            if (_part == Parts.Length) { return true; }
            (byte lower, byte upper) = Parts[_part];
            if (AddPart(store, _from.Length > 0 ? _from : [lower], [upper], ref bytes))
            {
                _part++;
                _from = [];
            }
        }

        return false;
    }

    // True at the end of the part, also if that comes with the last byte of the step.
    private bool AddPart(IStoreReader store, ReadOnlySpan<byte> from, ReadOnlySpan<byte> upper, ref long bytes)
    {
        using ICursor records = store.OpenCursor(from, upper);
        for (bool isValid = records.SeekFirst(); isValid; isValid = records.Next())
        {
            if (bytes <= 0)
            {
                _from = records.Key.ToArray();
                return false;
            }

            // The filter keeps all that is no version and no change. It looks at each record once, in order.
            if (_visible!.Keep(records.Key, records.Value, isBottommost: true))
            {
                _hash.Add(records.Key);
                _hash.Add(records.Value);
            }

            bytes -= records.Key.Length + records.Value.Length + 1;
        }

        return true;
    }
}
