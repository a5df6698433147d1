using System.Text;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>The result of an <see cref="AccessKeyChange"/>.</summary>
public enum KeyChangeResult
{
    /// <summary>The key was stored or deleted.</summary>
    Done,

    /// <summary>The change names no key.</summary>
    Malformed,

    /// <summary>The door has judged an older state.</summary>
    Stale,

    /// <summary>The keyspace has <see cref="AccessKey.MaxCount"/> keys.</summary>
    TooMany,
}

/// <summary>Stores or deletes an access key, unless the door has judged an older state.</summary>
/// <param name="Old">The key that the door has seen under the id, or null.</param>
/// <param name="New">The key to store, or null to delete the old one.</param>
/// <param name="IsEnabled">True if the door has seen authentication enabled.</param>
/// <param name="Users">The revision of users and roles that the door has seen.</param>
public sealed record AccessKeyChange(AccessKey? Old, AccessKey? New, bool IsEnabled, long Users)
{
    /// <summary>Reads a change. A failure shows in the reader.</summary>
    internal static AccessKeyChange Read(ref ByteReader from) => new(
        from.Bool() ? AccessKey.Read(ref from) : null, from.Bool() ? AccessKey.Read(ref from) : null,
        from.Bool(), from.VarInt());

    internal void Write(ByteWriter to)
    {
        to.Bool(Old is not null);
        Old?.Write(to);
        to.Bool(New is not null);
        New?.Write(to);
        to.Bool(IsEnabled);
        to.VarInt(Users);
    }
}

/// <summary>Access keys as rows of a machine.</summary>
/// <param name="prefix">Begins the rows of the keys and no others. The id follows it.</param>
public sealed class AccessKeyTable(byte[] prefix)
{
    /// <summary>Returns an access key, or null.</summary>
    public AccessKey? Find(IStoreReader view, string id) =>
        view.TryGet(Row(id), out ReadOnlySpan<byte> value) ? Decode(value) : null;

    /// <summary>Returns all access keys in the order of their ids.</summary>
    public List<AccessKey> All(IStoreReader view)
    {
        var keys = new List<AccessKey>();
        using ICursor rows = view.OpenCursor(prefix, [.. prefix, 0xFF]); // UTF-8 has no such byte.
        for (bool has = rows.SeekFirst(); has; has = rows.Next()) { keys.Add(Decode(rows.Value)); }
        return keys;
    }

    /// <summary>True for the row of an access key.</summary>
    internal bool HasRow(ReadOnlySpan<byte> row) => row.StartsWith(prefix);

    /// <summary>Checks a row of a dump.</summary>
    internal bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        var key = AccessKey.Read(ref from);
        return from.AtEnd && row.SequenceEqual(Row(key.Id));
    }

    /// <summary>Applies a change at a time in Unix milliseconds.</summary>
    internal KeyChangeResult Apply(IStoreWriter store, AccessKeyChange change, long wall)
    {
        (AccessKey? old, AccessKey? next, bool isEnabled, long revision) = change;
        if ((next ?? old)?.Id is not { Length: > 0 } id) { return KeyChangeResult.Malformed; }
        KvAuthState users = AuthQueries.State(store);
        AccessKey? found = Find(store, id);
        if ((users.IsEnabled, users.Revision, found?.User, found?.Secret)
            != (isEnabled, revision, old?.User, old?.Secret))
        {
            return KeyChangeResult.Stale;
        }

        if (old is null && All(store).Count >= AccessKey.MaxCount) { return KeyChangeResult.TooMany; }
        if (next is null) { store.Delete(Row(id)); }
        else
        {
            var to = new ByteWriter();
            (next with { Created = wall }).Write(to);
            store.Put(Row(id), to.ToArray());
        }

        return KeyChangeResult.Done;
    }

    private static AccessKey Decode(ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        var key = AccessKey.Read(ref from);
        Invariant.Holds(from.AtEnd, $"the row of an access key is malformed at byte {from.Offset}");
        return key;
    }

    private byte[] Row(string id) => [.. prefix, .. Encoding.UTF8.GetBytes(id)];
}
