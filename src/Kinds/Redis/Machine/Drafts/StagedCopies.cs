using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>How a door copies large collections.</summary>
/// <param name="PieceBytes">The size of a piece. A draft copies a smaller collection itself.</param>
/// <param name="LeaseMilliseconds">For how long a shard keeps an unused collection after its last piece.</param>
public sealed record StagingOptions(int PieceBytes = 512 * 1024, int LeaseMilliseconds = 30_000);

/// <summary>
/// The large collections that the drafts of one transaction rename or copy, in that order. A draft stops at the first
/// that is not staged yet. Once the door has staged it, the next draft gives it to the target key.
/// </summary>
/// <param name="options">The sizes and times.</param>
public sealed class StagedCopies(StagingOptions options)
{
    /// <summary>What a row counts beside its bytes.</summary>
    internal const int RowOverhead = 100;

    private const int MaxCopiedPieces = 8; // A draft that has copied so much itself stages smaller collections too.

    private readonly List<StagedCopy> _copies = [];
    private DraftOptions? _first;
    private int _used;
    private long _copiedBytes;

    /// <summary>The copy at which the last draft has stopped, or null.</summary>
    public StagedCopy? Wanted { get; private set; }

    /// <summary>True if a shard has rows of a collection that no key has. It reads the whole shard.</summary>
    public static bool HasUnused(IStoreReader shard)
    {
        (SlotRange slots, HashSet<ulong> used) = (StateHead.Read(shard)?.Slots ?? default, []);
        using ICursor cursor = shard.OpenCursor(StoreRows.Lower, StoreRows.Upper);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            if (!slots.Contains(StoreRows.SlotIn(cursor.Key))) { continue; }
            if (StoreRows.IsKey(cursor.Key)) { used.Add(KeyHead.Read(cursor.Head.Bytes, out _).Rows); }
            else if (StoreRows.RowsIn(cursor.Key) is { } rows && !used.Contains(rows)) { return true; }
        }

        return false;
    }

    /// <summary>Begins an attempt. Returns the copies that it cannot use.</summary>
    public List<StagedCopy> BeginAttempt()
    {
        _first = null;
        int stale = _copies.FindIndex(static copy => copy.IsVoid || copy.Source.Stamp is null);
        return RemoveFrom(stale < 0 ? _copies.Count : stale);
    }

    /// <summary>Notes that the last draft has committed.</summary>
    public void ForgetUsed() => _copies.RemoveRange(0, _used);

    /// <summary>Ends the transaction. Returns the copies that no key is known to have.</summary>
    public List<StagedCopy> End() => RemoveFrom(0);

    /// <summary>Begins a draft. The time and the seed stay after a copy, as a script may name keys by them.</summary>
    internal DraftOptions BeginDraft(DraftOptions draft)
    {
        (Wanted, _used, _copiedBytes) = (null, 0, 0);
        if (_copies.Count == 0 || _first is null) { _first = draft; }
        return draft with { UnixTime = _first.Value.UnixTime, Seed = _first.Value.Seed };
    }

    /// <summary>Gives an absent key the value of another one. Returns false if that is small.</summary>
    internal bool TryCopy(Draft draft, Dataset data, Entry from, Entry to)
    {
        ulong rows = from.Head.Rows;
        if (data.Level < FeatureLevel.StagedCopies || rows == 0 || StateHead.IsDrafted(rows) || !IsLarge(data, from))
        {
            return false;
        }

        (DraftShard source, DraftShard target) = (draft.ShardOf(from.Slot), draft.ShardOf(to.Slot));
        draft.StopIfVoid();
        StagedCopy copy = Find(source, from, to);
        target.Part.Needs |= PartNeeds.Space;
        if (copy is { IsComplete: true, IsVoid: false })
        {
            target.Give(copy.Rows, to);
            bool hasLease = StagedRows.IsComplete(data, copy.Rows, copy.Proof.Span);
            draft.StopIfVoid();
            copy.IsVoid = !hasLease;
        }

        if (!copy.IsComplete || copy.IsVoid)
        {
            draft.Take(2L * options.PieceBytes); // The pieces use the draft's memory.
            Wanted = copy;
            throw new RowsMissingException();
        }

        _used++;
        target.Part.Effects.Add(new(EffectKind.Adopt) { Number = copy.Rows, Key = copy.Key, Value = copy.Proof });
        data.Writer.Delete(StagedRows.LeaseRow(copy.Rows));
        RepeatWrites(source.Part.Effects, copy, data.Writer);
        to.Head = copy.Source.Translation.HeadOf(from.Head, copy.Rows);
        data.Save(to, copy.Source.Translation.BodyOf(from));
        return true;
    }

    // The copy has the rows as they are stored, without what earlier commands of the draft have done to them.
    private static void RepeatWrites(List<Effect> effects, StagedCopy copy, IStoreWriter to)
    {
        RowTranslation translation = copy.Source.Translation;
        foreach (Effect effect in effects.FindAll(static one =>
            one.Kind is EffectKind.Put or EffectKind.Delete or EffectKind.DeleteRange))
        {
            ReadOnlySpan<byte> row = effect.Key.Span;
            if (StoreRows.RowsIn(row) != copy.Source.Rows || !RowTranslation.IsData(row)) { continue; }
            ReadOnlySpan<byte> key = translation.KeyOf(row, copy.Rows);
            if (effect.Kind == EffectKind.Put) { to.Put(key, translation.ValueOf(row, effect.Value.Span)); }
            else if (effect.Kind == EffectKind.Delete) { to.Delete(key); }
            else { to.DeleteRange(key, translation.KeyOf(effect.Value.Span, copy.Rows)); }
        }
    }

    private bool IsLarge(Dataset data, Entry entry)
    {
        if (entry.Head.IsDetached) { return false; } // One row cannot be copied in pieces.
        long limit = options.PieceBytes / (_copiedBytes > MaxCopiedPieces * options.PieceBytes ? MaxCopiedPieces : 1);
        int leastCost = entry.Head.Type switch
        {
            KeyType.String => 1,
            KeyType.Bloom => BloomFilter.RowBytes,
            _ => RowOverhead,
        };
        if (entry.Head.Count > limit / leastCost) { return true; }
        (ulong rows, long bytes) = (entry.Head.Rows, 0);
        using ICursor cursor = data.Store.OpenCursor(StagedCopy.FirstRowOf(rows), StagedRows.LeaseRow(rows));
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            if ((bytes += StagedCopy.CostOf(cursor)) > limit) { return true; }
        }

        _copiedBytes += bytes;
        return false;
    }

    private StagedCopy Find(DraftShard shard, Entry from, Entry to)
    {
        // Consumer groups change without the stamp, and the keys of a shard that is used as a whole have none.
        PartKey? owner = shard.OwnerOf(from.Head.Rows);
        if (from.Head.Type == KeyType.Stream) { owner?.HasReadGroups = true; }
        var source = new CopySource(
            from.Head.Rows, from.Head.Type == KeyType.Stream ? null : owner?.Stamp,
            new(from.Head.Type, to.Shard.Secret, from.Shard.Origin!.Value - to.Shard.Origin!.Value));
        if (_used < _copies.Count && !_copies[_used].HasBegun) { _copies.RemoveAt(_used); }
        if (_used == _copies.Count)
        {
            _copies.Add(new(source, from, to, token: _first!.Value.Seed, options.LeaseMilliseconds));
        }

        StagedCopy copy = _copies[_used];
        copy.IsVoid |= copy.Source != source || !to.Key.SequenceEqual(copy.Key);
        return copy;
    }

    private List<StagedCopy> RemoveFrom(int first)
    {
        List<StagedCopy> removed = _copies[first..];
        _copies.RemoveRange(first, removed.Count);
        removed.RemoveAll(static copy => !copy.HasBegun);
        return removed;
    }
}
