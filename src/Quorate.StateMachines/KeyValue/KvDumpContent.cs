using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// Dumps of an etcd keyspace: all versions that can be read, or the changes after a revision, and what else belongs to a keyspace (leases, users) as of the view.
/// </summary>
/// <remarks>
/// Records are those of the store. Left out is what can be derived (the index of changes, agenda, attachments), and what belongs to
/// a cluster and not to its keys (alarms, members).
/// </remarks>
public sealed class KvDumpContent : DumpContent
{
    private const byte Agenda = 0x05;
    private const byte FirstOfMembers = 0x0D;
    private const byte LastOfKeyspaces = 0x10;

    /// <summary>True for the agenda of leases, their attachments, users' tokens, alarms, comparisons, members and keyspaces. Asked of records behind the index of changes.</summary>
    internal static bool IsLeftOut(ReadOnlySpan<byte> key) => ClusterUsers.IsCopiedRow(key) ||
        (key[0] == AuthStore.TokenKind && !IsOutcome(key)) ||
        key[0] is Agenda or LeaseKeys.Kind or AlarmStore.Kind or CheckBook.Kind
            or (>= FirstOfMembers and <= LastOfKeyspaces) or RemovalSteps.Kind;

    /// <inheritdoc/>
    public override KvRefusal Describe(IReadView view, ref DumpHeader header)
    {
        if (KvRestore.IsRunning(view)) { return KvRefusal.Restoring; }
        KvMeta meta = KvMeta.Read(view);
        if (header.Since > meta.Current) { return KvRefusal.FutureRevision; }
        if (header.Since > 0 && header.Since + 1 < KvQueries.DroppedBelow(view)) { return KvRefusal.Compacted; }
        header = header with { Since = Math.Max(0, header.Since), Revision = meta.Current, Compacted = meta.Compacted };
        return KvRefusal.None;
    }

    /// <inheritdoc/>
    public override IDumpRecords Records(
        IReadView view, DumpHeader header, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new Source(view, header, lower, upper);

    /// <inheritdoc/>
    public override void DescribeFilter(IReadView view, DumpHeader header, ByteWriter state) =>
        state.VarInt(header.Compacted);

    /// <inheritdoc/>
    public override KeyspaceImport Import(IStoreWriter store, long last) => new KvImport(store, last);

    /// <inheritdoc/>
    public override bool IsWellFormed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        IsLeftOut(key) || IsRestorable(key, value); // An import skips what earlier releases did not leave out.

    /// <summary>True for a version, a lease, the gaps, an outcome or a row of users. It may throw for damage.</summary>
    internal static bool IsRestorable(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (VersionKeys.IsVersion(key) && VersionKeys.IsWellFormed(key)) { _ = VersionValue.Read(value); }
        else if (LeaseStore.IsRecord(key, out long id) && id != 0) { _ = LeaseStore.ReadValue(id, value); }
        else if (AuthStore.IsDumped(key) && !ClusterUsers.IsCopiedRow(key)) { AuthStore.Verify(key, value); }
        else if (key.SequenceEqual(RevisionGaps.Key)) { _ = RevisionGaps.Decode(value); }
        else { return IsOutcome(key) && ClientOutcomes.IsWellFormed(value); }
        return true;
    }

    /// <inheritdoc/>
    public override int LevelOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        key.SequenceEqual(RevisionGaps.Key) ? FeatureLevel.HistoryEpochs
        : IsOutcome(key) ? FeatureLevel.StableTransactionIds
        : AuthStore.HasNarrowGrants(key, value) ? FeatureLevel.NarrowGrants
        : FeatureLevel.First;

    /// <inheritdoc/>
    public override bool IsDerived(ReadOnlySpan<byte> key) => key[0] is ChangeKeys.Kind or Agenda;

    /// <inheritdoc/>
    /// <remarks>A deletion takes the place of a damaged version, so that no older one becomes current.</remarks>
    public override LostRow? DescribeLoss(IStoreReader store, byte[] row)
    {
        if (!VersionKeys.IsVersion(row)) { return null; }
        byte[] key = new byte[VersionKeys.UserKeyLength(VersionKeys.Prefix(row))];
        VersionKeys.WriteUserKey(VersionKeys.Prefix(row), key);
        return new($"key {LostRow.Quote(key)} at revision {VersionKeys.Revision(row)}")
        {
            StandIn = [VersionValue.Tombstone],
        };
    }

    private static bool IsOutcome(ReadOnlySpan<byte> key) =>
        key.StartsWith(TransactionRows.Outcomes)
        && key.Length == TransactionRows.Outcomes.Length + ClientOutcomes.IdBytes;

    private sealed class Source : IDumpRecords
    {
        private readonly IReadView _view;
        private readonly DumpHeader _header;
        private readonly ICursor _versions;
        private readonly ICursor _others;
        private readonly KvCompactionFilter _visible;
        private readonly bool _mayBeginWithinKey;
        private byte[] _changed = new byte[256];
        private int _changedLength;
        private bool _hasBegun;
        private bool _isBehindVersions;

        public Source(IReadView view, DumpHeader header, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
        {
            _view = view;
            _header = header;
            _visible = new KvCompactionFilter(header.Compacted);
            Span<byte> from = stackalloc byte[ChangeKeys.Length];
            Span<byte> end = stackalloc byte[ChangeKeys.Length];
            ChangeKeys.Write(header.Since + 1, sub: 0, from);
            ChangeKeys.Write(header.Revision + 1, sub: 0, end);
            bool endsEarly = upper is [<= VersionKeys.Kind, ..];
            _versions = header.IsIncrement ? view.OpenCursor(from, end) : view.OpenCursor(
                lower is [>= VersionKeys.Kind, ..] ? lower : [VersionKeys.Kind],
                endsEarly ? upper : VersionKeys.AfterAll);
            _others = view.OpenCursor(lower is [> ChangeKeys.Kind, ..] ? lower : [ChangeKeys.Kind + 1], upper);
            _mayBeginWithinKey = lower is [VersionKeys.Kind, ..];
        }

        public ReadOnlySpan<byte> Key => _isBehindVersions ? _others.Key : _header.IsIncrement ? _changed.AsSpan(0, _changedLength) : _versions.Key;

        public ReadOnlySpan<byte> Value => _isBehindVersions ? _others.Value : _header.IsIncrement ? ValueOfChanged() : _versions.Value;

        public ValueHead Head => _header.IsIncrement ? new(Value) : Current.Head;

        public ulong ValueHash => _header.IsIncrement ? RowHash.OfValue(Value) : Current.ValueHash;

        public long DependentRows { get; private set; }

        private ICursor Current => _isBehindVersions ? _others : _versions;

        public bool MoveNext()
        {
            while (!_isBehindVersions)
            {
                bool isValid = _hasBegun ? _versions.Next() : _versions.SeekFirst();
                if (isValid && !_hasBegun && _mayBeginWithinKey) { ShowNewerVersion(); }
                _hasBegun = true;
                if (!isValid) { (_isBehindVersions, _hasBegun) = (true, false); }
                else if (_header.IsIncrement)
                {
                    FindChanged();
                    return true;
                }
                else if (VersionKeys.Revision(_versions.Key) > _header.Revision) { DependentRows++; }
                else if (_visible.Keep(_versions.Key, _versions.Head.Bytes, isBottommost: true)) { return true; }
            }

            bool isThere = _hasBegun ? _others.Next() : _others.SeekFirst();
            _hasBegun = true;
            while (isThere && IsLeftOut(_others.Key)) { isThere = _others.Next(); }
            return isThere;
        }

        public void Dispose()
        {
            _versions.Dispose();
            _others.Dispose();
        }

        // The filter must know whether a version before the range hides the first ones within it.
        private void ShowNewerVersion()
        {
            using ICursor newer = _view.OpenCursor(VersionKeys.Prefix(_versions.Key), _versions.Key);
            if (newer.SeekLast()) { _visible.Keep(newer.Key, newer.Head.Bytes, isBottommost: true); }
        }

        // The version that a change stands for.
        private void FindChanged()
        {
            ReadOnlySpan<byte> escaped = _versions.Value;
            _changedLength = VersionKeys.LengthOf(escaped);
            if (_changed.Length < _changedLength) { _changed = new byte[_changedLength * 2]; }
            Span<byte> key = _changed.AsSpan(0, _changedLength);
            int prefix = VersionKeys.WritePrefixOf(escaped, key);
            VersionKeys.WriteSuffix(ChangeKeys.Revision(_versions.Key), ChangeKeys.Sub(_versions.Key), key[prefix..]);
        }

        private ReadOnlySpan<byte> ValueOfChanged()
        {
            bool found = _view.TryGet(Key, out ReadOnlySpan<byte> value);
            Invariant.Holds(found, $"revision {ChangeKeys.Revision(_versions.Key)} changed a key, and there is no such version");
            return value;
        }
    }
}
