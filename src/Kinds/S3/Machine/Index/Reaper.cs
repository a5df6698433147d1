using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Machine.Index;

/// <summary>Turns content without references into trash, a limited amount in each step.</summary>
internal sealed class Reaper(IndexState state)
{
    private const byte ContentTimer = 1;
    private const byte UploadsTimer = 2;
    private const int RowsPerStep = 2000;
    private const int ChunksPerRow = 32;
    private const int MaxBackups = 64;

    // A grace period can be skipped. The second agenda has what cannot: holds, and the rest of unfinished work.
    private readonly Agenda _grace = new([IndexRows.OfIndex, (byte)RowKind.Grace]);
    private readonly Agenda _due = new([IndexRows.OfIndex, (byte)RowKind.Due]);
    private ImmutableArray<(ulong Id, long Until)> _backups = [];
    private long _pausedUntil;
    private int _budget;

    /// <summary>When there is work, by the shard's clock.</summary>
    public long? Next => (_due.Next is null || _grace.Next < _due.Next ? _grace.Next : _due.Next) is { } next
        ? Math.Max(next, _pausedUntil)
        : null;

    public static ImmutableArray<(ulong Id, long Until)> ReadBackups(ref ByteReader from) =>
        from.List(MaxBackups, static (ref ByteReader one) => (one.U64(), one.Number()));

    /// <summary>Checks what follows the time in the key of an agenda's row.</summary>
    public static bool IsTimer(ReadOnlySpan<byte> timer) => timer switch
    {
        [ContentTimer, .. var content] => Fields.Whole(content, ContentRef.Read).Kind != ContentKind.Empty,
        [UploadsTimer, .. var rows] => rows.Length == IndexRows.PrefixBytes && IndexRows.KindOf(rows) == RowKind.Upload,
        _ => false,
    };

    public void Open(IStoreReader store)
    {
        _grace.Open(store);
        _due.Open(store);
        SetBackups(store.TryGet(IndexRows.BackupHolds, out var value) ? Fields.Whole(value, ReadBackups) : []);
    }

    public void RemoveAfterGrace(ContentRef content) => Schedule(_grace, state.GraceEnd, content);

    /// <summary>Spares the content and the buckets that a reset brings back.</summary>
    public void Cancel(HashSet<ContentRef> contents)
    {
        const int TimerOffset = 2 + sizeof(long);
        RowKind[] agendas = contents.Count == 0 ? [RowKind.Due] : [RowKind.Due, RowKind.Grace];
        foreach (RowKind agenda in agendas)
        {
            foreach ((byte[] row, _) in Baseline.Read(state.Store, [IndexRows.OfIndex, (byte)agenda]))
            {
                if (row.AsSpan(TimerOffset) is not [ContentTimer, .. var content]
                    || contents.Contains(Fields.Whole(content, ContentRef.Read)))
                {
                    state.Store.Delete(row);
                }
            }
        }
    }

    /// <summary>Starts to abort the uploads of a deleted bucket.</summary>
    public void RemoveUploads(Bucket bucket) =>
        _due.Add(state.Store, state.Now.Clock, UploadsTimer, IndexRows.Keyed(bucket, RowKind.Upload, ""));

    /// <summary>Takes, renews or, with a period of 0, releases the hold of a backup.</summary>
    public IndexStatus HoldAll(ulong id, long period, bool isRenewal)
    {
        long now = state.Now.Clock;
        if (isRenewal && !_backups.Any(hold => hold.Id == id && hold.Until > now)) { return IndexStatus.HoldExpired; }
        var others = _backups.RemoveAll(hold => hold.Id == id || hold.Until <= now);
        if (others.Length == MaxBackups) { return IndexStatus.TooMany; }
        SetBackups(period > 0 ? others.Add((id, now + period)) : others);
        if (_backups.IsEmpty)
        {
            state.Store.Delete(IndexRows.BackupHolds);
            return IndexStatus.Ok;
        }

        state.Put(IndexRows.BackupHolds, _backups, static (holds, to) => to.List(holds, static (hold, writer) =>
        {
            writer.U64(hold.Id);
            writer.Number(hold.Until);
        }));
        return IndexStatus.Ok;
    }

    /// <summary>Does one step. Returns the number of timers that it took.</summary>
    public int Run(bool skipsGrace)
    {
        long now = state.Now.Clock;
        if (now < _pausedUntil) { return 0; }
        _budget = RowsPerStep;
        List<(byte Kind, byte[] What)> timers = _due.Take(state.Store, now);
        timers.AddRange(_grace.Take(state.Store, skipsGrace ? long.MaxValue : now));
        foreach ((byte kind, byte[] what) in timers)
        {
            bool isDone = _budget > 0
                && (kind == UploadsTimer ? AbortUploads(what) : Remove(Fields.Whole(what, ContentRef.Read)));
            if (!isDone) { _due.Add(state.Store, now, kind, what); }
        }

        return timers.Count;
    }

    private void SetBackups(ImmutableArray<(ulong Id, long Until)> backups) =>
        (_backups, _pausedUntil) = (backups, backups.IsEmpty ? 0 : backups.Max(static hold => hold.Until));

    private void Schedule(Agenda agenda, long time, ContentRef content)
    {
        var what = new ByteWriter(32);
        content.Write(what);
        agenda.Add(state.Store, time, ContentTimer, what.Written);
    }

    // Returns false if the budget ended before all parts were removed.
    private bool Remove(ContentRef content)
    {
        _budget--;
        if (content.Kind is ContentKind.Empty or ContentKind.Inline)
        {
            state.Bodies.Release(content);
            return true;
        }

        ContentUse use = BodyQueries.Use(state.Store, content);
        if (use.HeldUntil > state.Now.Clock)
        {
            Schedule(_due, use.HeldUntil, content);
            return true;
        }

        if (use != ContentUse.Sole) { state.Store.Delete(IndexRows.Use(content)); }
        if (content.Kind == ContentKind.Parts) { return RemoveParts(content); }
        if (BodyQueries.Find(state.Store, content.Id) is { } body)
        {
            state.Store.Delete(IndexRows.Body(body.Id));
            state.Bodies.Trash(body);
            _budget -= body.Chunks.Length / ChunksPerRow;
        }

        return true;
    }

    private bool RemoveParts(ContentRef content)
    {
        state.Store.Delete(IndexRows.Layout(content));
        foreach (Part part in ObjectQueries.PartsOf(state.Store, content, after: 0, max: _budget + 1))
        {
            if (_budget <= 0) { return false; }
            state.Store.Delete(IndexRows.Part(content, part.Number));
            Remove(part.Content);
        }

        return true;
    }

    private bool AbortUploads(byte[] prefix)
    {
        var rows = new List<byte[]>();
        using (ICursor cursor = state.Store.OpenPrefix(prefix))
        {
            for (bool has = cursor.SeekFirst(); has && rows.Count < _budget; has = cursor.Next())
            {
                rows.Add(cursor.Key.ToArray());
            }
        }

        foreach (byte[] row in rows)
        {
            state.Store.Delete(row);
            ulong upload = BinaryPrimitives.ReadUInt64BigEndian(row.AsSpan(^sizeof(ulong)));
            Schedule(_due, state.Now.Clock, ContentRef.Numbered(ContentKind.Parts, IndexRows.SlotIn(row), upload));
        }

        _budget -= rows.Count;
        return _budget > 0;
    }
}
