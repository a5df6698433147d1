using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine.Keys;

/// <summary>Reads access keys. Like the users, they are rows of the keyspace's first shard.</summary>
public static class AccessKeyRows
{
    /// <summary>Returns an access key, or null.</summary>
    public static AccessKey? Find(IStoreReader view, string id) =>
        view.TryGet(Row(id), out ReadOnlySpan<byte> value) ? Fields.Whole(value, AccessKey.Read) : null;

    /// <summary>Returns all access keys in the order of their ids.</summary>
    public static List<AccessKey> All(IStoreReader view) =>
        TableRows.All(view, RowKind.AccessKey).ConvertAll(static row => Fields.Whole(row.Value, AccessKey.Read));

    internal static byte[] Row(string id) => TableRows.InShard(RowKind.AccessKey, owner: 0, Encoding.UTF8.GetBytes(id));

    internal static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        Fields.TryWhole(value, AccessKey.Read, out AccessKey key) && row.SequenceEqual(Row(key.Id));
}
