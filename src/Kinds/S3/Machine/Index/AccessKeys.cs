using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Machine.Index;

/// <summary>Reads access keys.</summary>
public static class AccessKeyQueries
{
    /// <summary>Returns an access key, or null.</summary>
    public static AccessKey? Find(IStoreReader view, string id) =>
        view.TryGet(IndexRows.AccessKey(id), out ReadOnlySpan<byte> value) ? Fields.Whole(value, AccessKey.Read) : null;

    /// <summary>Returns all access keys in the order of their ids.</summary>
    public static List<AccessKey> All(IStoreReader view)
    {
        var keys = new List<AccessKey>();
        using ICursor rows = view.OpenPrefix(IndexRows.AccessKey(""));
        for (bool has = rows.SeekFirst(); has; has = rows.Next())
        {
            keys.Add(Fields.Whole(rows.Value, AccessKey.Read));
        }

        return keys;
    }
}

/// <summary>Stores an access key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Replaces">False to refuse with AlreadyExists if its id is in use.</param>
public sealed record PutAccessKey(AccessKey Key, bool Replaces = false) : IndexCommand
{
    internal override CommandCode Code => CommandCode.PutAccessKey;

    internal static PutAccessKey Read(ref ByteReader from) => new(AccessKey.Read(ref from), from.Bool());

    internal override void WriteFields(ByteWriter to)
    {
        Key.Write(to);
        to.Bool(Replaces);
    }

    internal override IndexReply Apply(IndexState state)
    {
        if (Key.Id.Length == 0) { return new(IndexStatus.Malformed); }
        byte[] row = IndexRows.AccessKey(Key.Id);
        bool exists = state.Store.TryGet(row, out _);
        if (exists && !Replaces) { return new(IndexStatus.AlreadyExists); }
        IndexHead head = state.Head;
        if (!exists && head.Keys >= AccessKey.MaxCount) { return new(IndexStatus.TooMany); }
        state.Put(row, Key with { Created = state.Now.Wall }, static (key, to) => key.Write(to));
        state.Head = head with { Keys = head.Keys + (exists ? 0 : 1), KeyRevision = head.KeyRevision + 1 };
        return new(IndexStatus.Ok) { Time = state.Now };
    }
}

/// <summary>Deletes an access key. The status is NoSuchKey if there is none.</summary>
/// <param name="Id">The access key id.</param>
public sealed record DeleteAccessKey(string Id) : IndexCommand
{
    internal override CommandCode Code => CommandCode.DeleteAccessKey;

    internal override void WriteFields(ByteWriter to) => to.Text(Id);

    internal override IndexReply Apply(IndexState state)
    {
        byte[] row = IndexRows.AccessKey(Id);
        if (!state.Store.TryGet(row, out _)) { return new(IndexStatus.NoSuchKey); }
        state.Store.Delete(row);
        state.Head = state.Head with { Keys = state.Head.Keys - 1, KeyRevision = state.Head.KeyRevision + 1 };
        return IndexReply.Ok;
    }
}
