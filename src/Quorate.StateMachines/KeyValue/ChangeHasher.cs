using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>One change as HashKV counts it: its place in the history, and the CRC and length of its bytes.</summary>
internal readonly record struct HashedChange(long Revision, uint Sub, uint Crc, int Bytes)
{
    /// <summary>Orders changes as they were made.</summary>
    public static int Compare(HashedChange a, HashedChange b) =>
        a.Revision != b.Revision ? a.Revision.CompareTo(b.Revision) : a.Sub.CompareTo(b.Sub);
}

/// <summary>Hashes changes one by one, in any order, and combines them into etcd's HashKV.</summary>
internal sealed class ChangeHasher
{
    private readonly ByteWriter _record = new(4096);
    private byte[] _userKey = [];

    /// <summary>Sorts the changes by revision and returns the hash of them all.</summary>
    public static uint Combine(List<HashedChange> changes)
    {
        changes.Sort(HashedChange.Compare);
        uint crc = Crc32C.Compute("key"u8);
        foreach (HashedChange change in changes) { crc = Crc32C.Combine(crc, change.Crc, change.Bytes); }
        return crc;
    }

    /// <summary>Hashes a version of a key, given as its record in the store.</summary>
    public HashedChange Hash(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        // etcd's key of the change (main revision, '_', sub revision, and 't' for a delete) and its mvccpb.KeyValue.
        long revision = VersionKeys.Revision(key);
        bool isTombstone = VersionValue.IsTombstoneValue(value);
        ReadOnlySpan<byte> prefix = VersionKeys.Prefix(key);
        if (_userKey.Length < prefix.Length) { _userKey = new byte[prefix.Length * 2]; }
        ReadOnlySpan<byte> userKey = _userKey.AsSpan(0, VersionKeys.WriteUserKey(prefix, _userKey));
        uint sub = VersionKeys.Sub(key);
        _record.Clear();
        BinaryPrimitives.WriteInt64BigEndian(_record.Reserve(8), revision);
        _record.U8((byte)'_');
        BinaryPrimitives.WriteInt64BigEndian(_record.Reserve(8), sub);
        if (isTombstone) { _record.U8((byte)'t'); }
        AddField(1, userKey);
        if (!isTombstone)
        {
            var version = VersionValue.Read(value);
            AddField(2, version.CreateRevision);
            AddField(3, revision);
            AddField(4, version.Version);
            AddField(5, version.Value);
            AddField(6, version.Lease);
        }

        return new(revision, sub, Crc32C.Compute(_record.Written), _record.Length);
    }

    private void AddField(int field, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty) { return; }
        _record.U8((byte)((field << 3) | 2));
        _record.Bytes(value);
    }

    private void AddField(int field, long value)
    {
        if (value == 0) { return; }
        _record.U8((byte)(field << 3));
        _record.VarUInt(unchecked((ulong)value));
    }
}
