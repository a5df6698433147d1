using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>True if a shard may have deleted a key after an entry.</summary>
/// <param name="hash">The key's hash in that shard.</param>
/// <param name="entry">The entry.</param>
public delegate bool DeletionTest(ulong hash, LogIndex entry);

/// <summary>
/// Confirms what a draft has read in one shard, by a view that was requested after all its reads. If every shard
/// confirms, all values held at one moment between the two rounds.
/// </summary>
/// <remarks>
/// Another member gets: entry varuint | must be that entry bool | an <see cref="EffectPart"/> with only keys.
/// </remarks>
public sealed class ReadCheck
{
    private readonly EffectPart _part;
    private readonly LogIndex _readAt;
    private readonly bool _needsSameEntry;
    private readonly bool _mayBeStale;
    private readonly bool _hadLocks = true;

    internal ReadCheck(DraftShard shard)
        : this(shard.Part, shard.Source.ReadAt, shard.Part.NeedsReservation)
    {
        (Shard, IsAway, _hadLocks) = (shard.Source.Group.Shard, shard.Source.Remote is not null, shard.Head.HasLocks);
        _mayBeStale = shard.Source.MayBeStale;
    }

    private ReadCheck(EffectPart part, LogIndex readAt, bool needsSameEntry) =>
        (_part, _readAt, _needsSameEntry) = (part, readAt, needsSameEntry);

    /// <summary>The shard.</summary>
    public ShardId Shard { get; }

    /// <summary>True if another member must check.</summary>
    public bool IsAway { get; }

    /// <summary>True if the shard was read in one linearizable view without locks, which needs no check.</summary>
    internal bool IsOneView => !IsAway && !_hadLocks && !_mayBeStale;

    /// <summary>Decodes the <see cref="Question"/> of another member. Returns null if it is malformed.</summary>
    public static ReadCheck? Decode(ReadOnlyMemory<byte> question)
    {
        var reader = new ByteReader(question.Span);
        (var readAt, bool needsSameEntry) = (new LogIndex(reader.VarUInt()), reader.Bool());
        return EffectPart.Decode(question[reader.Offset..]) is { } part ? new(part, readAt, needsSameEntry) : null;
    }

    /// <summary>Encodes it for a member that holds the shard.</summary>
    public ReadOnlyMemory<byte> Question()
    {
        var keys = new EffectPart(_part.LastSlot) { Needs = _part.Needs };
        keys.Keys.AddRange(_part.Keys);
        var question = new ByteWriter();
        question.VarUInt(_readAt.Value);
        question.Bool(_needsSameEntry);
        question.Raw(keys.Encode().Span);
        return question.WrittenMemory;
    }

    /// <summary>Checks the reads against a later linearizable view.</summary>
    public SourceStatus Check(IReadView view, DeletionTest mayHaveDeleted)
    {
        bool isSameEntry = view.AppliedIndex == _readAt;
        if (isSameEntry && !_hadLocks) { return SourceStatus.Done; }
        SourceStatus status = ShardSource.ReadHead(view, _part.LastSlot, out StateHead head, out _);
        if (status != SourceStatus.Done) { return status; }

        // A prepared transaction may have committed, and another shard may have shown its effects.
        if (head.HasLocks && (_part.UsesShard
            ? LockTable.Blocks(view, lower: default, upper: default, isWrite: false)
            : _part.Keys.Exists(key => KeyLocks.Blocks(view, key.Name.Span, isWrite: false))))
        {
            return SourceStatus.Locked;
        }

        if (isSameEntry) { return SourceStatus.Done; }
        if (_needsSameEntry) { return SourceStatus.Changed; }
        var data = new Dataset(view, head);
        foreach (PartKey key in _part.Keys)
        {
            data.Begin();
            Entry entry = data.Find(key.Database, key.Name);

            // A key that is absent in both views may have existed between them.
            if (PartKey.StampOf(entry) != key.Stamp || (!entry.IsThere && mayHaveDeleted(entry.Hash, _readAt)))
            {
                return SourceStatus.Changed;
            }
        }

        return SourceStatus.Done;
    }
}
