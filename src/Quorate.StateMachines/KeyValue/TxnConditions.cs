using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>Tells whether a transaction's condition holds; see <see cref="KvCompare"/> for the rules.</summary>
internal static class TxnConditions
{
    /// <summary>True if every key of the condition's range satisfies it at the revision. Means nothing once the cost is too much.</summary>
    public static bool Holds(IStoreReader store, long revision, in KvCompare compare, CommandCost? cost = null)
    {
        bool withValue = compare.Target == KvCompareTarget.Value;
        if (compare.RangeEnd.IsEmpty)
        {
            int most = VersionKeys.MaxLength(compare.Key.Length);
            Span<byte> prefix = compare.Key.Length <= RangeReader.StackKeyBytes ? stackalloc byte[most] : new byte[most];
            prefix = prefix[..(VersionKeys.WritePrefix(compare.Key.Span, prefix) + VersionKeys.SuffixBytes)];
            return RangeReader.TryFind(store, prefix, revision, out long changed, out VersionValue version, withValue)
                ? Holds(compare, changed, version)
                : HoldsWithoutKeys(compare);
        }

        bool hasKeys = false;
        using var scan = new VersionScan(store, compare.Key.Span, compare.RangeEnd.Span, revision);
        while (scan.MoveNext())
        {
            hasKeys = true;
            cost?.Look();
            if (cost is { IsTooMuch: true }) { return false; }
            if (!Holds(compare, VersionKeys.Revision(scan.StoreKey), scan.Read(withValue))) { return false; }
        }

        return hasKeys || HoldsWithoutKeys(compare);
    }

    private static bool HoldsWithoutKeys(in KvCompare compare) =>
        compare.Target != KvCompareTarget.Value && Holds(compare, modRevision: 0, default);

    private static bool Holds(in KvCompare compare, long modRevision, scoped in VersionValue version)
    {
        int order = compare.Target switch
        {
            KvCompareTarget.Version => version.Version.CompareTo(compare.Number),
            KvCompareTarget.Create => version.CreateRevision.CompareTo(compare.Number),
            KvCompareTarget.Mod => modRevision.CompareTo(compare.Number),
            KvCompareTarget.Value => version.Value.SequenceCompareTo(compare.Value.Span),
            KvCompareTarget.Lease => version.Lease.CompareTo(compare.Number),
            _ => 0,
        };
        return compare.Result switch
        {
            KvCompareResult.Equal => order == 0,
            KvCompareResult.NotEqual => order != 0,
            KvCompareResult.Greater => order > 0,
            KvCompareResult.Less => order < 0,
            _ => true,
        };
    }
}
