using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Machine.Volumes;

/// <summary>The ledger of a volume: which chunks it has, and which replicas have synced each of them.</summary>
public sealed class VolumeMachine : KindMachine, IVolumeMachine
{
    private readonly LedgerBook _book = new();

    /// <summary>Describes volumes to shared code.</summary>
    public static MachineKind Kind { get; } =
        new(6, "volume", FeatureLevel.ObjectKeyspaces, static (_, _) => new VolumeMachine());

    /// <inheritdoc/>
    public long ContentBytes => _book.Head.ContentBytes;

    /// <inheritdoc/>
    public long ReplicaBytes => _book.Head.ReplicaBytes;

    /// <summary>The number of chunks.</summary>
    public long ChunkCount => _book.Head.Chunks;

    /// <inheritdoc/>
    public bool CanRemoveReplica(
        ReplicaId leaving, ImmutableArray<ReplicaId> voters, Func<ReplicaId, bool> isReachable) =>
        _book.Sets.All(set => set.CanSpare(leaving, voters, isReachable));

    /// <inheritdoc/>
    public CommandUrgency UrgencyOf(ReadOnlySpan<byte> command) =>
        IsAboutUsers(command) || command is [> (byte)LedgerOperation.Add and <= (byte)LedgerOperation.Reinstate, ..]
            ? CommandUrgency.FreesSpace
            : CommandUrgency.Ordinary;

    /// <inheritdoc/>
    public bool NeedsQuota(ReadOnlySpan<byte> command) => command is [(byte)LedgerOperation.Add, ..];

    /// <inheritdoc/>
    public void FlushBufferedWrites(IStoreWriter store) => _book.Finish(store);

    /// <inheritdoc/>
    public int FilterPrefixLength(ReadOnlySpan<byte> key) => key.Length;

    /// <inheritdoc/>
    public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;

    /// <inheritdoc/>
    protected override void OpenOwn(IStoreReader store) => _book.Open(store);

    /// <inheritdoc/>
    protected override void ApplyOwn(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        var reader = new ByteReader(command.Payload);
        ImmutableArray<ReplicaId> voters = ImmutableArray.CreateRange(command.Voters, static place => place.Replica);
        LedgerStatus status = (LedgerOperation)reader.U8() switch
        {
            LedgerOperation.Add => Add(ref reader, store, voters),
            LedgerOperation.Has => Has(ref reader, store, voters),
            LedgerOperation.Lost => Lost(ref reader, store),
            LedgerOperation.Drop => Drop(ref reader, store),
            LedgerOperation.Adopt => Adopt(ref reader, store, voters),
            LedgerOperation.RaiseEpoch => RaiseEpoch(ref reader, store, command.Clock),
            LedgerOperation.Reinstate when command.Level >= FeatureLevel.VolumeRecovery =>
                Reinstate(ref reader, store, voters),
            _ => LedgerStatus.Malformed,
        };
        reply.U8((byte)status);
    }

    private static ImmutableArray<Holder> Sorted(IEnumerable<Holder> holders) =>
        [.. holders.DistinctBy(static holder => holder.Replica).OrderBy(static holder => holder.Replica)];

    private LedgerStatus Add(ref ByteReader reader, IStoreWriter store, ImmutableArray<ReplicaId> voters)
    {
        ChunkId id = ChunkId.Read(ref reader);
        ChunkShape shape = ChunkShape.Read(ref reader);
        ImmutableArray<Receipt> receipts = ListCodec.Read(ref reader, HolderSet.MaxHolders, Receipt.Read);
        if (!reader.AtEnd || !shape.IsValid || !receipts.All(receipt => shape.HasFragment(receipt.Fragment)))
        {
            return LedgerStatus.Malformed;
        }

        if (LedgerQueries.IsDropped(store, id, _book.Head.Epoch)) { return LedgerStatus.Dropped; }
        if (LedgerQueries.Find(store, id) is { } old)
        {
            return old.Shape.Matches(shape) ? LedgerStatus.Done : LedgerStatus.Conflict;
        }

        IEnumerable<Receipt> valid = receipts.Where(receipt => voters.Contains(receipt.Replica) && !IsTooOld(receipt));
        var row = new LedgerRow(id, shape, Sorted(valid.Select(static one => new Holder(one.Replica, one.Fragment))));
        bool isDurable = shape.Erasure.IsNone ? row.Holders.Length > voters.Length / 2 : row.Set.IsComplete(voters);
        if (!isDurable) { return receipts.Any(IsTooOld) ? LedgerStatus.TooOld : LedgerStatus.TooFewReceipts; }
        _book.Put(store, old: null, row);
        return LedgerStatus.Done;
    }

    private LedgerStatus Has(ref ByteReader reader, IStoreWriter store, ImmutableArray<ReplicaId> voters)
    {
        var replica = new ReplicaId(reader.VarUInt());
        ImmutableArray<(ChunkId, byte)> files = ListCodec.Read(
            ref reader, LedgerCommands.MaxBatch, static (ref from) => (ChunkId.Read(ref from), from.U8()));
        if (!reader.AtEnd || replica.IsNone) { return LedgerStatus.Malformed; }
        foreach ((ChunkId id, byte fragment) in files)
        {
            if (LedgerQueries.Find(store, id) is { } row) { AddHolder(store, row, new(replica, fragment), voters); }
        }

        return LedgerStatus.Done;
    }

    private LedgerStatus Lost(ref ByteReader reader, IStoreWriter store)
    {
        var replica = new ReplicaId(reader.VarUInt());
        ImmutableArray<ChunkId> ids = ListCodec.ReadIds(ref reader);
        if (!reader.AtEnd) { return LedgerStatus.Malformed; }
        foreach (ChunkId id in ids)
        {
            if (LedgerQueries.Find(store, id) is not { } row) { continue; }
            _book.Put(store, row, row with { Holders = row.Holders.RemoveAll(holder => holder.Replica == replica) });
        }

        return LedgerStatus.Done;
    }

    private LedgerStatus Drop(ref ByteReader reader, IStoreWriter store)
    {
        ImmutableArray<ChunkId> ids = ListCodec.ReadIds(ref reader);
        if (!reader.AtEnd) { return LedgerStatus.Malformed; }
        foreach (ChunkId id in ids) { _book.Drop(store, id); }
        return LedgerStatus.Done;
    }

    private LedgerStatus Adopt(ref ByteReader reader, IStoreWriter store, ImmutableArray<ReplicaId> voters)
    {
        ChunkId id = ChunkId.Read(ref reader);
        ChunkShape shape = ChunkShape.Read(ref reader);
        Receipt receipt = Receipt.Read(ref reader);
        if (!reader.AtEnd || !shape.IsValid || !shape.HasFragment(receipt.Fragment) || receipt.Replica.IsNone)
        {
            return LedgerStatus.Malformed;
        }

        if (IsTooOld(receipt)) { return LedgerStatus.TooOld; }
        if (LedgerQueries.IsDropped(store, id, _book.Head.Epoch)) { return LedgerStatus.Dropped; }
        var holder = new Holder(receipt.Replica, receipt.Fragment);
        if (LedgerQueries.Find(store, id) is not { } row) { _book.Put(store, old: null, new(id, shape, [holder])); }
        else if (row.Shape.Matches(shape)) { AddHolder(store, row, holder, voters); }
        else { return LedgerStatus.Conflict; }
        return LedgerStatus.Done;
    }

    private LedgerStatus Reinstate(ref ByteReader reader, IStoreWriter store, ImmutableArray<ReplicaId> voters)
    {
        ImmutableArray<LedgerRow> rows = ListCodec.Read(ref reader, LedgerCommands.MaxBatch, LedgerRow.Read);
        if (!reader.AtEnd || rows.Any(static row => !row.Shape.IsValid || row.Holders.Any(one => one.Replica.IsNone)))
        {
            return LedgerStatus.Malformed;
        }

        foreach (LedgerRow row in rows)
        {
            if (LedgerQueries.Find(store, row.Id) is null) { _book.Reinstate(store, row with { Holders = [] }); }
            foreach (Holder one in row.Holders) { AddHolder(store, LedgerQueries.Find(store, row.Id)!, one, voters); }
        }

        return LedgerStatus.Done;
    }

    private LedgerStatus RaiseEpoch(ref ByteReader reader, IStoreWriter store, long clock)
    {
        (uint from, long minMilliseconds) = (reader.U32(), reader.VarInt());
        if (!reader.AtEnd || minMilliseconds < 0 || from == uint.MaxValue) { return LedgerStatus.Malformed; }
        LedgerHead head = _book.Head;
        if (from < head.Epoch) { return LedgerStatus.Done; }
        if (from > head.Epoch || clock - head.EpochBegan < minMilliseconds) { return LedgerStatus.TooEarly; }
        _book.RaiseEpoch(store, clock);
        return LedgerStatus.Done;
    }

    private void AddHolder(IStoreWriter store, LedgerRow old, Holder holder, ImmutableArray<ReplicaId> voters)
    {
        if (!old.Shape.HasFragment(holder.Fragment)) { return; }
        LedgerRow row = old with { Holders = Sorted(old.Holders.Prepend(holder)) };

        // The machine cannot tell a learner from a replica that has left. It forgets both once neither is needed.
        if (row.Set.IsComplete(voters))
        {
            row = row with { Holders = row.Holders.RemoveAll(other => !voters.Contains(other.Replica)) };
        }

        if (row.Holders.Length <= HolderSet.MaxHolders) { _book.Put(store, old, row); }
    }

    private bool IsTooOld(Receipt receipt) => DeletionRules.IsTooOld(receipt.Epoch, _book.Head.Epoch);
}
