using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>The copy of the cluster's users that a keyspace should have, divided into parts. Immutable.</summary>
internal sealed class WantedCopy
{
    private readonly ILookup<int, CopiedUser> _users;
    private readonly ILookup<int, CopiedRole> _roles;
    private readonly ILookup<int, AccessKey> _keys;
    private readonly int[] _bytes = new int[ClusterUsers.Parts];
    private readonly AccessVersion _mark;

    public WantedCopy(UserSource source, string keyspace, int machine, bool isLocked, bool hasKeys = false)
    {
        (ImmutableArray<CopiedUser> users, ImmutableArray<CopiedRole> roles) = source.CopyFor(keyspace, machine);
        _users = users.ToLookup(static user => ClusterUsers.PartOf(user.Name));
        _roles = roles.ToLookup(static role => ClusterUsers.PartOf(role.Name));
        _keys = users.SelectMany(user => hasKeys ? source.KeysOf(user.Name) : [])
            .ToLookup(static key => ClusterUsers.PartOf(key.Id));
        var content = new ByteWriter();
        ulong[] parts = new ulong[ClusterUsers.Parts];
        for (int part = 0; part < parts.Length; part++)
        {
            if (!_users.Contains(part) && !_roles.Contains(part) && !_keys.Contains(part)) { continue; }
            content.Clear();
            content.VarUInt((ulong)_users[part].Count());
            foreach (CopiedUser user in _users[part]) { user.Write(content); }
            foreach (CopiedRole role in _roles[part]) { role.Write(content); }
            foreach (AccessKey key in _keys[part]) { key.Write(content); }
            foreach (CopiedUser user in _users[part]) { user.History?.Write(content); }
            parts[part] = BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(content.Written));
            _bytes[part] = content.Length;
        }

        // With the revision, a change that is undone still replaces the copy, which overtakes any that is in flight.
        content.Clear();
        content.VarInt(source.State.Revision);
        content.Bool(isLocked);
        foreach (ulong part in parts) { content.U64(part); }
        UInt128 digest = BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(content.Written));
        _mark = new(Sequence: 0, digest, isLocked) { PartHashes = [.. parts] };
    }

    /// <summary>The size of the parts that a keyspace with this mark lacks.</summary>
    public long BytesAfter(AccessVersion mark) => Changed(mark).Sum(part => (long)_bytes[part]);

    /// <summary>The command for a keyspace with this mark; null if the keyspace is up to date.</summary>
    public KvCommand.UsersCopy? After(AccessVersion mark) => mark.Digest == _mark.Digest ? null : new(
        _mark with { Sequence = mark.Sequence + 1 }, mark.Digest,
        Changed(mark).Aggregate(0UL, static (bits, part) => bits | (1UL << part)),
        [.. Changed(mark).SelectMany(part => _users[part])], [.. Changed(mark).SelectMany(part => _roles[part])])
    {
        Keys = [.. Changed(mark).SelectMany(part => _keys[part])],
    };

    private IEnumerable<int> Changed(AccessVersion mark) => Enumerable.Range(0, ClusterUsers.Parts)
        .Where(part => _mark.PartHashes[part] != mark.PartHashes.ElementAtOrDefault(part));
}
