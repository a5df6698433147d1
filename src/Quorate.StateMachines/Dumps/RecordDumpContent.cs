using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines;

/// <summary>
/// Dumps of a keyspace whose kind says nothing else: its records as they are, always all of them, but for what belongs to the cluster (tokens, alarms). Its revision is the
/// entry of the log. Deadlines are by the shard's clock, so that is restored too.
/// </summary>
/// <param name="slots">The kind's layout, if it has slots.</param>
/// <param name="isOwnRow">Checks a row of the kind itself; null accepts all.</param>
/// <param name="completeImport">Adapts the rows that an offline restore has written.</param>
/// <param name="levelOf">Returns the feature level that a row needs.</param>
/// <param name="describeLoss">Describes a damaged row.</param>
internal sealed class RecordDumpContent(
    ISlotLayout? slots,
    Func<ReadOnlySpan<byte>, ReadOnlySpan<byte>, bool>? isOwnRow = null,
    Action<IStoreWriter>? completeImport = null,
    Func<ReadOnlySpan<byte>, ReadOnlySpan<byte>, int>? levelOf = null,
    Func<IStoreReader, byte[], LostRow?>? describeLoss = null) : DumpContent
{
    /// <inheritdoc/>
    public override LostRow? DescribeLoss(IStoreReader store, byte[] row) => describeLoss?.Invoke(store, row);

    /// <inheritdoc/>
    public override int LevelOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        RelayCursor.IsRow(key) ? FeatureLevel.BucketNotifications : levelOf?.Invoke(key, value) ?? FeatureLevel.First;

    /// <inheritdoc/>
    public override bool IsWellFormed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (CommonState.IsOfCluster(key) || ClusterUsers.IsSourceRow(key)) { return false; }
        if (RelayCursor.IsRow(key)) { return RelayCursor.IsWellFormed(value); }
        if (!AuthStore.IsDumped(key)) { return isOwnRow?.Invoke(key, value) ?? true; }
        AuthStore.Verify(key, value);
        return true;
    }

    /// <inheritdoc/>
    public override KvRefusal Describe(IReadView view, ref DumpHeader header)
    {
        long entry = Math.Max(1, CommonState.RevisionAt(view.AppliedIndex));
        header = header with { Since = 0, Revision = entry, Compacted = entry };
        return KvRefusal.None;
    }

    /// <inheritdoc/>
    public override IDumpRecords Records(
        IReadView view, DumpHeader header, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new Source(view.OpenCursor(lower is [> 0, ..] ? lower : [1], upper), header.Group, slots);

    /// <inheritdoc/>
    public override void DescribeFilter(IReadView view, DumpHeader header, ByteWriter state) =>
        state.VarInt(header.Group == default ? -1 : header.Group.Slots.Last);

    /// <inheritdoc/>
    public override KeyspaceImport Import(IStoreWriter store, long last) => new Importing(store, completeImport);

    private sealed class Source(ICursor records, DumpGroup group, ISlotLayout? slots) : IDumpRecords
    {
        private bool _hasBegun;

        public ReadOnlySpan<byte> Key => records.Key;

        public ReadOnlySpan<byte> Value => records.Value;

        public ValueHead Head => records.Head;

        public ulong ValueHash => records.ValueHash;

        public bool MoveNext()
        {
            bool isThere = _hasBegun ? records.Next() : records.SeekFirst();
            _hasBegun = true;
            while (isThere && (CommonState.IsOfCluster(records.Key) || WasGivenAway(records.Key))) { isThere = WasGivenAway(records.Key) ? records.Seek(slots!.EndOfSlots) : records.Next(); }
            return isThere;
        }

        // A group that was split keeps what belongs to the new one for a while: that is in the other's dump.
        private bool WasGivenAway(ReadOnlySpan<byte> key) => group != default && slots?.SlotOf(key) > group.Slots.Last;

        public void Dispose() => records.Dispose();
    }

    private sealed class Importing(IStoreWriter store, Action<IStoreWriter>? complete) : KeyspaceImport
    {
        public override void AddDump(DumpReader dump, bool withState, Action pause)
        {
            while (dump.MoveNext())
            {
                store.Put(dump.Key, dump.Value);
                Versions++;
                pause();
            }
        }

        public override void Finish(long current, long compacted, Action pause) => complete?.Invoke(store);
    }
}
