using System.Text;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Common;

/// <summary>What a <see cref="KvCommand.AccessKeySet"/> does. The numbers are stored.</summary>
public enum KeyAction
{
    /// <summary>Stores a key. It may exist with the same user and secret.</summary>
    Add = 0,

    /// <summary>Changes the expiry of a key that exists.</summary>
    Update = 1,

    /// <summary>Deletes a key.</summary>
    Delete = 2,
}

/// <summary>
/// The access keys of the cluster's users. Like those users, they have their source in the default keyspace, and are
/// copied to other keyspaces. A key in a copy has the qualified name of its user.
/// </summary>
public static class ClusterKeys
{
    internal const byte Kind = (byte)'k';

    /// <summary>Returns a key of the default keyspace, or null.</summary>
    public static AccessKey? Find(IStoreReader source, string id) => Read(source, SourceRow(id));

    /// <summary>Returns all keys of the default keyspace.</summary>
    public static List<AccessKey> All(IStoreReader source) => ReadAll(source, ClusterUsers.LockRow);

    /// <summary>Returns a key of a keyspace's copy, or null.</summary>
    public static AccessKey? FindCopied(IStoreReader store, string id) => Read(store, ClusterUsers.CopiedRow(Kind, id));

    /// <summary>Returns all keys of a keyspace's copy.</summary>
    public static List<AccessKey> AllCopied(IStoreReader store) => ReadAll(store, ClusterUsers.MarkRow);

    internal static bool IsSourceRow(ReadOnlySpan<byte> row) =>
        ClusterUsers.IsSourceRow(row) && row is [_, _, Kind, ..];

    internal static KvRefusal Apply(KvCommand.AccessKeySet set, IStoreWriter source)
    {
        (AccessKey key, KeyAction action) = set;
        if (key.Id.Length == 0 || !Enum.IsDefined(action)) { return KvRefusal.Malformed; }
        if (AuthStore.FindUser(source, key.User) is null) { return KvRefusal.UserNotFound; }
        AccessKey? old = Find(source, key.Id);
        if ((old?.User, old?.Secret) != (key.User, key.Secret))
        {
            if (action != KeyAction.Add) { return KvRefusal.PermissionNotGranted; }
            if (old is not null) { return KvRefusal.UserExists; }
            if (All(source).Count >= AccessKey.MaxCount) { return KvRefusal.TooManyGrants; }
        }

        if (action == KeyAction.Delete) { source.Delete(SourceRow(key.Id)); }
        else { source.Put(SourceRow(key.Id), ValueOf(key).Written); }
        return KvRefusal.None;
    }

    internal static void DeleteAllOf(IStoreWriter source, string user)
    {
        foreach (AccessKey key in All(source).Where(key => key.User == user)) { source.Delete(SourceRow(key.Id)); }
    }

    internal static ByteWriter ValueOf(AccessKey key)
    {
        var value = new ByteWriter();
        value.U8(AuthStore.AccessKeyFormat);
        key.Write(value);
        return value;
    }

    internal static AccessKey Decode(ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        (byte format, AccessKey key) = (from.U8(), AccessKey.Read(ref from));
        Invariant.Holds(from.AtEnd && format == AuthStore.AccessKeyFormat, $"an access key of format {format}");
        return key with { IsOfCluster = true };
    }

    private static AccessKey? Read(IStoreReader store, byte[] row) =>
        store.TryGet(row, out ReadOnlySpan<byte> value) ? Decode(value) : null;

    private static List<AccessKey> ReadAll(IStoreReader store, ReadOnlySpan<byte> prefix)
    {
        var keys = new List<AccessKey>();
        using ICursor rows = store.OpenCursor([.. prefix, Kind], [.. prefix, Kind + 1]);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next()) { keys.Add(Decode(rows.Value)); }
        return keys;
    }

    private static byte[] SourceRow(string id) => [.. ClusterUsers.LockRow, Kind, .. Encoding.UTF8.GetBytes(id)];
}
