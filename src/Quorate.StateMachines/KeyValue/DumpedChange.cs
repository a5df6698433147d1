namespace Quorate.StateMachines.KeyValue;

/// <summary>One change of a key, as a dump of an etcd keyspace has it.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">When it changed.</param>
/// <param name="Value">What was put; null if the key was deleted.</param>
public sealed record DumpedChange(ReadOnlyMemory<byte> Key, long Revision, ReadOnlyMemory<byte>? Value)
{
    /// <summary>Reads a dump to its end, and returns its newest change; null if it has none.</summary>
    public static DumpedChange? NewestIn(DumpReader dump)
    {
        DumpedChange? newest = null;
        (long Revision, uint Sub) at = default;
        while (dump.MoveNext())
        {
            if (!VersionKeys.IsVersion(dump.Key)) { continue; }
            (long Revision, uint Sub) found = (VersionKeys.Revision(dump.Key), VersionKeys.Sub(dump.Key));
            if (found.CompareTo(at) <= 0) { continue; }
            at = found;
            ReadOnlySpan<byte> prefix = VersionKeys.Prefix(dump.Key);
            byte[] key = new byte[VersionKeys.UserKeyLength(prefix)];
            VersionKeys.WriteUserKey(prefix, key);
            var version = VersionValue.Read(dump.Value);
            newest = new(key, found.Revision, Value: null);
            if (!version.IsTombstone) { newest = newest with { Value = version.Value.ToArray() }; }
        }

        return newest;
    }
}
