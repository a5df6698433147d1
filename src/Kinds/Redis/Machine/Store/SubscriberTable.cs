using System.Buffers.Binary;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// How many clients subscribe to each channel at each member. The table is replicated state because a script may act
/// on the count that PUBLISH returns. Each member registers its own subscriptions under a lease, so those of a dead
/// member expire.
/// </summary>
/// <remarks>
/// <code>
/// command  format u8 (2A) | node u64 | sequence u64 | replaces u8 | lease ms varuint | to the end: change
/// change   kind u8 | name bytes | subscribers varuint
/// reply    accepted u8
/// 03 'P'                   for each member: node u64 | sequence u64 | expiry varuint | names of each kind varuint
/// 03 'p' node kind name    subscribers varuint
/// </code>
/// A command either replaces all rows of its member or directly follows the previous one in sequence. A member whose
/// command is rejected starts again with a replacement, which repairs any lost, late or expired registration.
/// </remarks>
public sealed class SubscriberTable : ISubscriptions
{
    /// <summary>The size at which a member stops adding changes to a command.</summary>
    public const int FullCommandBytes = 32 * 1024;

    internal const byte Format = 0x2A;

    private const int Kinds = 3;
    private const int PrefixBytes = 11;
    private const int RowCost = 64;
    private const int MaxLeaseMilliseconds = 3_600_000;

    private readonly IStoreReader _store;
    private readonly List<Member> _members = [];

    /// <summary>Reads the table of a store. The instance is valid for as long as the store is.</summary>
    public SubscriberTable(IStoreReader store)
    {
        _store = store;
        if (!store.TryGet(MembersRow, out ReadOnlySpan<byte> record)) { return; }
        var reader = new ByteReader(record);
        while (reader.Remaining > 0)
        {
            var member = new Member(reader.U64()) { Sequence = reader.U64(), Expiry = (long)reader.VarUInt() };
            for (int kind = 0; kind < Kinds; kind++) { member.Names[kind] = (long)reader.VarUInt(); }
            _members.Add(member);
        }
    }

    /// <summary>When the next lease expires, by the shard's clock; null if no member is registered.</summary>
    internal long? NextExpiry => _members.Count == 0 ? null : _members.Min(static member => member.Expiry);

    /// <summary>True if a member has subscribers, or has had some during its lease.</summary>
    public bool HasMembers => _members.Count > 0;

    /// <summary>The members that hold a lease.</summary>
    internal IEnumerable<NodeId> Members => _members.Select(static member => new NodeId(member.Node));

    /// <summary>About how many bytes this instance has scanned.</summary>
    internal long Cost { get; private set; }

    private static ReadOnlySpan<byte> MembersRow => [0x03, (byte)'P'];

    /// <summary>Starts a command. Without changes it only renews the lease.</summary>
    public static void WriteCommand(ByteWriter to, NodeId node, ulong sequence, bool replaces, TimeSpan lease)
    {
        to.U8(Format);
        to.U64(node.Value);
        to.U64(sequence);
        to.Bool(replaces);
        to.VarUInt((ulong)lease.TotalMilliseconds);
    }

    /// <summary>Adds the member's current number of subscribers of a name to a command.</summary>
    public static void WriteChange(ByteWriter to, ChannelKind kind, string name, long subscribers)
    {
        to.U8((byte)kind);
        to.Bytes(Encoding.Latin1.GetBytes(name));
        to.VarUInt((ulong)subscribers);
    }

    /// <inheritdoc/>
    public long CountSubscribers(ChannelKind kind, ReadOnlySpan<byte> name)
    {
        long count = 0;
        foreach (Member member in _members)
        {
            if (member.Names[(int)kind] == 0) { continue; }
            if (_store.TryGet(Row(member, (int)kind, name), out ReadOnlySpan<byte> value)) { count += Number(value); }
        }

        return count;
    }

    /// <inheritdoc/>
    public IReadOnlyCollection<string> Names(ChannelKind kind)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        foreach (Member member in _members)
        {
            if (member.Names[(int)kind] == 0) { continue; }
            using ICursor rows = Open(member, kind);
            for (rows.SeekFirst(); rows.IsValid; rows.Next())
            {
                Cost += RowCost + rows.Key.Length;
                names.Add(Encoding.Latin1.GetString(rows.Key[PrefixBytes..]));
            }
        }

        return names;
    }

    /// <summary>How many subscriptions match a message, by name or by pattern.</summary>
    internal long CountReceivers(ReadOnlySpan<byte> channel, bool isSharded)
    {
        if (isSharded) { return CountSubscribers(ChannelKind.Sharded, channel); }
        long count = CountSubscribers(ChannelKind.Exact, channel);
        foreach (Member member in _members)
        {
            if (member.Names[(int)ChannelKind.Pattern] == 0) { continue; }
            using ICursor rows = Open(member, ChannelKind.Pattern);
            for (rows.SeekFirst(); rows.IsValid; rows.Next())
            {
                Cost += RowCost + rows.Key.Length;
                if (Glob.Matches(rows.Key[PrefixBytes..], channel)) { count += Number(rows.Value); }
            }
        }

        return count;
    }

    /// <summary>Applies a command. Returns false if it is out of sequence or malformed.</summary>
    internal bool TryApply(ReadOnlySpan<byte> command, long clock, IStoreWriter store)
    {
        var reader = new ByteReader(command[1..]);
        (ulong node, ulong sequence, bool replaces) = (reader.U64(), reader.U64(), reader.Bool());
        long expiry = clock + reader.ReadCount(MaxLeaseMilliseconds);
        if (!AreChanges(reader)) { return false; }
        Member? member = _members.Find(known => known.Node == node);
        if (member?.Sequence != sequence) // Otherwise the member is retrying a command that was applied.
        {
            if (!replaces && member?.Sequence != unchecked(sequence - 1)) { return false; }
            if (member is null) { _members.Add(member = new Member(node)); }
            if (replaces) { Clear(member, store); }
            while (reader.Remaining > 0) { Change(member, reader.U8(), reader.Bytes(), reader.VarUInt(), store); }
        }

        (member.Sequence, member.Expiry) = (sequence, expiry);
        WriteMembers(store);
        return true;
    }

    /// <summary>Removes the members whose leases have expired.</summary>
    internal void Expire(long clock, IStoreWriter store)
    {
        foreach (Member member in _members.FindAll(member => member.Expiry <= clock))
        {
            Clear(member, store);
            _members.Remove(member);
        }

        WriteMembers(store);
    }

    private static bool AreChanges(ByteReader reader)
    {
        while (reader.Remaining > 0)
        {
            if (reader.U8() >= Kinds) { return false; }
            reader.Bytes();
            reader.ReadCount(int.MaxValue);
        }

        return reader.AtEnd;
    }

    private static void Change(Member member, int kind, ReadOnlySpan<byte> name, ulong subscribers, IStoreWriter store)
    {
        byte[] row = Row(member, kind, name);
        bool existed = store.TryGet(row, out _);
        member.Names[kind] += (subscribers > 0 ? 1 : 0) - (existed ? 1 : 0);
        Span<byte> value = stackalloc byte[10];
        if (subscribers > 0) { store.Put(row, value[..ByteWriter.VarUInt(subscribers, value)]); }
        else if (existed) { store.Delete(row); }
    }

    private static void Clear(Member member, IStoreWriter store)
    {
        if (member.Names.Sum() > 0) { store.DeleteRange(Row(member, 0, default), Row(member, Kinds, default)); }
        Array.Clear(member.Names);
    }

    private static long Number(ReadOnlySpan<byte> value) => (long)new ByteReader(value).VarUInt();

    private static byte[] Row(Member member, int kind, ReadOnlySpan<byte> name)
    {
        byte[] row = new byte[PrefixBytes + name.Length];
        (row[0], row[1], row[PrefixBytes - 1]) = (0x03, (byte)'p', (byte)kind);
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), member.Node);
        name.CopyTo(row.AsSpan(PrefixBytes));
        return row;
    }

    private ICursor Open(Member member, ChannelKind kind) =>
        _store.OpenCursor(Row(member, (int)kind, default), Row(member, (int)kind + 1, default));

    private void WriteMembers(IStoreWriter store)
    {
        var record = new ByteWriter();
        foreach (Member member in _members)
        {
            record.U64(member.Node);
            record.U64(member.Sequence);
            record.VarUInt((ulong)member.Expiry);
            foreach (long names in member.Names) { record.VarUInt((ulong)names); }
        }

        if (_members.Count > 0) { store.Put(MembersRow, record.Written); }
        else { store.Delete(MembersRow); }
    }

    private sealed class Member(ulong node)
    {
        public ulong Node => node;

        public ulong Sequence { get; set; }

        public long Expiry { get; set; }

        /// <summary>How many rows the member has of each <see cref="ChannelKind"/>.</summary>
        public long[] Names { get; } = new long[Kinds];
    }
}
