using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>How a shard has answered a draft's door. The numbers are sent between members.</summary>
public enum SourceStatus : byte
{
    /// <summary>It has given what was asked.</summary>
    Done = 0,

    /// <summary>The shard has other slots.</summary>
    Moved = 1,

    /// <summary>The shard has no record with an origin of time yet. Any command in its log writes one.</summary>
    Blank = 2,

    /// <summary>What the draft has read has changed.</summary>
    Changed = 3,

    /// <summary>A prepared transaction will write what the draft has read.</summary>
    Locked = 4,
}

/// <summary>The shards that the drafts of one attempt read. The door opens them, and fetches remote rows.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="isAway">True for a shard that this member lacks.</param>
/// <param name="reservation">What the transaction has reserved, or null.</param>
public sealed class ShardSources(Keyspace keyspace, Func<ShardId, bool> isAway, KeyReservation? reservation)
    : IDisposable
{
    private readonly OrderedDictionary<int, ShardSource> _sources = [];
    private ShardSource? _last;
    private Draft? _draft;

    /// <summary>The keyspace.</summary>
    public Keyspace Keyspace => keyspace;

    /// <summary>The shards that the door must open or ask before the next run.</summary>
    public List<ShardSource> Wanted => [.. _sources.Values.Where(static source => source.IsWanted)];

    /// <summary>The shard that a draft has read last.</summary>
    public ShardId LastUsed => _last?.Group.Shard ?? keyspace.Shard;

    /// <summary>Returns once the door has served <see cref="Wanted"/>. If it is null, a miss voids the run.</summary>
    public Action? Pause { get; set; }

    /// <summary>The number of wishes that the current run has left.</summary>
    public int Wishes { get; internal set; }

    /// <summary>How often the current run has lacked a row or a shard, and could not pause.</summary>
    internal int Misses { get; private set; }

    /// <summary>The memory of the fetched rows.</summary>
    internal long Bytes => _sources.Values.Sum(static source => source.Remote?.Bytes ?? 0);

    internal bool HasRemote => _sources.Values.Any(static source => source.Remote is not null);

    internal bool HasWishes => _sources.Values.Any(static source => source.IsWanted);

    /// <summary>Announces the keys that a job declares, so that its first run finds them.</summary>
    public void Want(DraftJob job)
    {
        bool reads = !BulkWrite.Takes(job);
        foreach (PartStep.Watched watched in job.Watched ?? []) { Of(KeySlot.Of(watched.Key.Span)); }
        foreach (Arguments words in job.Commands)
        {
            CommandSpec spec = CommandTable.Resolve(words)!;
            if (spec.Name is "publish" or "evalsha" or "fcall") { Of(0).HasUncheckedReads = true; }
            foreach ((int place, _) in CommandKeys.Of(spec, words))
            {
                ShardSource source = Of(KeySlot.Of(words[place]));
                if (reads) { source.Remote?.WantKey(job.Database, words[place]); }
            }
        }
    }

    /// <summary>Gives the views back.</summary>
    public void Dispose()
    {
        foreach (ShardSource source in _sources.Values) { source.Close(); }
    }

    /// <summary>Forgets what the last run has done.</summary>
    internal void BeginRun(Draft draft)
    {
        (_draft, Wishes, Misses) = (draft, 0, 0);
        foreach (ShardSource source in _sources.Values) { source.Drafted = null; }
    }

    /// <summary>Waits for what is wanted. Returns false if the run cannot pause, and is now void.</summary>
    internal bool TryFetch()
    {
        // A run cannot go on with another view of a shard.
        if (_sources.GetValueOrDefault(0) is { MayBeStale: true, HasUncheckedReads: true }) { Pause = null; }
        if (Pause is null)
        {
            Misses++;
            return false;
        }

        long before = Bytes;
        Pause();
        _draft!.Take(Bytes - before);
        return true;
    }

    /// <summary>Returns the shard that has a slot. A new one is wanted from now on.</summary>
    internal ShardSource Of(int slot)
    {
        if (_last?.Group.Slots.Contains(slot) == true) { return _last; }
        KeyspaceGroup group = keyspace.GroupOf(slot);
        if (!_sources.TryGetValue(group.Slots.First, out _last))
        {
            _last = new(group, isAway(group.Shard) ? new(this, group, reservation) : null);
            _sources.Add(group.Slots.First, _last);
        }

        return _last;
    }
}

/// <summary>One shard as drafts read it: through a view of this member's replica, or as fetched rows.</summary>
public sealed class ShardSource
{
    private IReadView? _view;
    private byte[]? _head;

    internal ShardSource(KeyspaceGroup group, RemoteRows? remote) => (Group, Remote) = (group, remote);

    /// <summary>The shard.</summary>
    public KeyspaceGroup Group { get; }

    /// <summary>Its fetched rows; null if this member has a replica.</summary>
    public RemoteRows? Remote { get; }

    /// <summary>True if a draft reads rows here that no stamp covers, such as scripts and subscribers.</summary>
    public bool HasUncheckedReads { get; internal set; }

    /// <summary>True if its view is not linearizable.</summary>
    internal bool MayBeStale { get; private set; }

    internal bool IsOpen => (_head ?? Remote?.HeadRecord) is not null;

    internal bool IsWanted => !IsOpen || (MayBeStale && HasUncheckedReads) || Remote is { HasWishes: true };

    internal IStoreReader Rows => (IStoreReader?)Remote ?? _view!;

    internal ReadOnlySpan<byte> HeadRecord => _head ?? Remote!.HeadRecord;

    /// <summary>The earliest entry as of which rows were read.</summary>
    internal LogIndex ReadAt { get => Remote?.ReadAt ?? field; private set; }

    /// <summary>The shard in the current run; null if that has not used it yet.</summary>
    internal DraftShard? Drafted { get; set; }

    /// <summary>Takes a view, and owns it from now on.</summary>
    public SourceStatus Open(IReadView view, bool mayBeStale)
    {
        Close();
        (_view, ReadAt, MayBeStale) = (view, view.AppliedIndex, mayBeStale);
        SourceStatus status = ReadHead(view, Group.Slots.Last, out _, out ReadOnlySpan<byte> record);
        _head = status == SourceStatus.Done ? record.ToArray() : null;
        return status;
    }

    /// <summary>Reads a shard's record, and says whether a draft can use the shard.</summary>
    internal static SourceStatus ReadHead(
        IStoreReader view, int lastSlot, out StateHead head, out ReadOnlySpan<byte> record)
    {
        bool exists = view.TryGet(StoreRows.Head, out record);
        head = exists ? StateHead.Read(record) : StateHead.New(secret: 0);
        return head.Origin is null ? SourceStatus.Blank
            : head.Slots.Last != lastSlot ? SourceStatus.Moved
            : SourceStatus.Done;
    }

    internal void Close()
    {
        _view?.Dispose();
        _view = null;
    }
}
