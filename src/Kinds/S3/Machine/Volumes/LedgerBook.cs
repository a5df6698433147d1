using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Volumes;

/// <summary>Writes a ledger's rows, and keeps its totals, holder counts and list of changes in step.</summary>
internal sealed class LedgerBook
{
    private readonly SortedDictionary<string, (HolderSet Set, long Chunks)> _sets = new(StringComparer.Ordinal);
    private readonly ByteWriter _value = new();
    private LedgerHead _stored;

    public LedgerHead Head { get; private set; }

    /// <summary>The sets of holders that occur. They are few, however many chunks there are.</summary>
    public IEnumerable<HolderSet> Sets => _sets.Values.Select(static entry => entry.Set);

    public void Open(IStoreReader store)
    {
        Head = _stored = LedgerQueries.Head(store);
        _sets.Clear();
        foreach ((HolderSet set, long chunks) in LedgerQueries.Sets(store))
        {
            _sets[Convert.ToHexString(LedgerKeys.Set(set))] = (set, chunks);
        }
    }

    public void Put(IStoreWriter store, LedgerRow? old, LedgerRow row)
    {
        if (old is not null)
        {
            if (old.Holders.SequenceEqual(row.Holders)) { return; }
            Count(store, old, -1);
        }

        Count(store, row, 1);
        row.WriteValue(NewValue());
        store.Put(LedgerKeys.Chunk(row.Id), _value.Written);
        NoteChange(store, row.Id);
    }

    public void Drop(IStoreWriter store, ChunkId id)
    {
        if (LedgerQueries.Find(store, id) is { } row)
        {
            Count(store, row, -1);
            store.Delete(LedgerKeys.Chunk(id));
        }

        store.Put(LedgerKeys.Tombstone(Head.Epoch, id), [1]);
        NoteChange(store, id);
    }

    public void Reinstate(IStoreWriter store, LedgerRow row)
    {
        store.Delete(LedgerKeys.Tombstone(Head.Epoch, row.Id));
        if (Head.Epoch > 0) { store.Delete(LedgerKeys.Tombstone(Head.Epoch - 1, row.Id)); }
        Put(store, old: null, row);
    }

    public void RaiseEpoch(IStoreWriter store, long clock)
    {
        store.DeleteRange([LedgerKeys.Tombstones], LedgerKeys.Tombstone(Head.Epoch, id: null));
        Head = Head with { Epoch = Head.Epoch + 1, EpochBegan = clock };
    }

    public void Finish(IStoreWriter store)
    {
        if (Head == _stored) { return; }
        Head.Write(NewValue());
        store.Put([LedgerKeys.Head], _value.Written);
        _stored = Head;
    }

    private void Count(IStoreWriter store, LedgerRow row, long sign)
    {
        Head = Head with
        {
            Chunks = Head.Chunks + sign,
            ContentBytes = Head.ContentBytes + (sign * row.Shape.Length),
            ReplicaBytes = Head.ReplicaBytes + (sign * row.Shape.StoredBytes),
        };
        ReadOnlySpan<byte> key = LedgerKeys.Set(row.Set);
        string name = Convert.ToHexString(key);
        long chunks = _sets.GetValueOrDefault(name).Chunks + sign;
        if (chunks == 0)
        {
            _sets.Remove(name);
            store.Delete(key);
            return;
        }

        _sets[name] = (row.Set, chunks);
        NewValue().VarInt(chunks);
        store.Put(key, _value.Written);
    }

    private void NoteChange(IStoreWriter store, ChunkId id)
    {
        id.Write(NewValue());
        store.Put(LedgerKeys.Change(Head.Sequence), _value.Written);
        Head = Head with { Sequence = Head.Sequence + 1 };
    }

    private ByteWriter NewValue()
    {
        _value.Clear();
        return _value;
    }
}
