using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Applies the steps that restore a replica from a backup (a dump), and hides the partial data from clients meanwhile.
/// See Restores.md.
/// </summary>
internal sealed class ShardRestore(ShardLoop loop, Replica replica, IStateMachine machine, ReplicaClock clock)
{
    private RestoreState? _state;
    private bool _mayBeBehind = true; // False once the replica is known not to be waiting for a restore.

    /// <summary>True if client commands are rejected, because the shard is being restored or was closed.</summary>
    public bool RefusesCommands { get; private set; }

    /// <summary>True from the start of a restore until it is complete, and for a shard that was closed.</summary>
    public bool IsActiveOrClosed => _state is { Stage: RestoreStage.Closed } or { IsInProgress: true };

    /// <summary>
    /// True while no further entry may be applied. A dump lists the newest version of a key first, but the engine
    /// assumes that memtables hold newer versions than files do. All records must therefore be flushed before any
    /// record is read.
    /// </summary>
    public bool AwaitsFlush => _state is { Stage: RestoreStage.Sealed } state && machine.SortsNewestFirst
        && Store.Flushed.Index < state.SealedAt;

    /// <summary>
    /// True if the cluster's metadata shows the restore as finished, but this replica has not applied the whole
    /// restore. Thread-safe.
    /// </summary>
    public bool IsBehind => _mayBeBehind && LagsBehindMap();

    /// <summary>True if the state began with the records of a backup.</summary>
    public bool IsRestored => _state is { Stage: RestoreStage.Done };

    private StorageEngine Store => replica.Engine;

    private IRestoreRules Rules => machine.Restore!;

    // A record that spans several batches is stored in pieces, each under the restore key plus its batch number (u64).
    private static ReadOnlySpan<byte> FirstPieceKey => [0, (byte)'R', 0];

    /// <summary>Reads the restore state from a newly opened store, and opens the state machine.</summary>
    public void Open()
    {
        SetState(RestoreState.Read(Store));
        OpenMachine();
        OnPublished();
    }

    /// <summary>
    /// Opens the state machine. During a restore the state machine is given an empty store, unless it must keep
    /// serving.
    /// </summary>
    public void OpenMachine() =>
        machine.Open(_state is { IsInProgress: true } && !Rules.StaysOpen ? EmptyStore.Instance : Store);

    /// <summary>
    /// Called after the applied state was published to readers, which makes a finished restore visible.
    /// </summary>
    public void OnPublished()
    {
        if (_state is { IsInProgress: false }) { _mayBeBehind = false; }
    }

    /// <summary>Applies a command for which <see cref="RestoreStep.IsRestoreStep"/> holds.</summary>
    public RestoreReply Apply(ReadOnlySpan<byte> command, LogIndex index, int level)
    {
        if (level < FeatureLevel.LiveRestore) { return RestoreReply.TooEarly; }
        if (machine.Restore is null || RestoreStep.Read(command, out ReadOnlySpan<byte> records) is not { } step)
        {
            return RestoreReply.Invalid;
        }

        switch (step.Action)
        {
            case RestoreAction.Check: return CanBeOverwritten() ? RestoreReply.Done : RestoreReply.InUse;
            case RestoreAction.Begin: return Begin(step);
            case RestoreAction.Cancel: return Cancel(step.Id);
            case RestoreAction.Close: return Close(step.Id);
            default: break;
        }

        if (_state is not { Stage: not RestoreStage.Closed } state || state.Id != step.Id)
        {
            return RestoreReply.NotRunning;
        }

        if (state.Stage == RestoreStage.Failed) { return RestoreReply.Invalid; }
        try
        {
            return step.Action switch
            {
                RestoreAction.Write => Write(state, step, records),
                RestoreAction.Seal => Seal(state, step, index),
                RestoreAction.Open => Complete(state, step, level),
                _ => RestoreReply.Invalid,
            };
        }
        catch (Exception error) when (MalformedRecord.MayCause(error)) // Every replica fails at this same entry.
        {
            Save(state with { Stage = RestoreStage.Failed });
            OpenMachine();
            loop.Report(replica.Shard, "shard-restore", "state=failed reason=\"the dump has invalid records\"");
            return RestoreReply.Invalid;
        }
    }

    private static byte[] PieceKey(ulong batch)
    {
        byte[] key = [.. HostRecords.RestoreKey, .. new byte[8]];
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(HostRecords.RestoreKey.Length), batch);
        return key;
    }

    private bool LagsBehindMap()
    {
        ShardId shard = replica.Shard;
        Keyspace? keyspace = loop.LatestKeyspaces.Find(shard);
        if (keyspace is not null && RestoreState.IsRestoreTarget(keyspace, shard)) { return !keyspace.IsRestoring; }
        if (keyspace is not null || shard == ShardId.First || shard == ShardId.Cluster) { _mayBeBehind = false; }
        return false;
    }

    // True if a restore may begin: the shard is unused, or has an unfinished restore that can be replaced.
    private bool CanBeOverwritten()
    {
        if (_state is { IsInProgress: true }) { return Rules.StaysOpen; }
        machine.FlushBufferedWrites(Store);
        return Rules.IsUnused(Store);
    }

    private RestoreReply Begin(in RestoreStep step)
    {
        if (_state is { Stage: RestoreStage.Closed }) { return RestoreReply.InUse; }
        if (_state?.Id == step.Id) { return RestoreReply.Done; }
        if (!CanBeOverwritten()) { return RestoreReply.InUse; }
        if (_state is { IsInProgress: true }) { Discard(); }
        Rules.Begin(Store);
        Save(new(RestoreStage.Loading, step.Id, step.Source));
        OpenMachine();
        loop.Report(replica.Shard, "shard-restore", "state=begun");
        return RestoreReply.Done;
    }

    // Only the default keyspace needs this step. For any other keyspace, canceling deletes the shards.
    private RestoreReply Cancel(ulong id)
    {
        if (_state is not { IsInProgress: true } state || (id != 0 && id != state.Id) || !Rules.StaysOpen)
        {
            return RestoreReply.NotRunning;
        }

        Discard();
        OpenMachine();
        loop.Report(replica.Shard, "shard-restore", "state=canceled");
        return RestoreReply.Done;
    }

    private RestoreReply Close(ulong id)
    {
        if (_state is { Stage: RestoreStage.Closed }) { return RestoreReply.Done; }
        if (replica.Shard == ShardId.First || _state is { IsInProgress: true } || !CanBeOverwritten())
        {
            return RestoreReply.InUse;
        }

        Save(new(RestoreStage.Closed, id, Source: 0));
        return RestoreReply.Done;
    }

    private void Discard()
    {
        machine.FlushBufferedWrites(Store);
        Rules.Discard(Store);
        Store.DeleteRange(HostRecords.RestoreKey, HostRecords.RestoreUpper);
        SetState(null);
    }

    private RestoreReply Write(RestoreState state, in RestoreStep step, ReadOnlySpan<byte> records)
    {
        if (step.Number < state.Batches) { return RestoreReply.Done; }
        if (step.Number > state.Batches || state.Stage != RestoreStage.Loading) { return RestoreReply.OutOfOrder; }
        if (records.Length > RestoreStep.MaxRecordBytes - state.PartialBytes)
        {
            throw new InvalidDataException("A record is too large.");
        }

        if (step.IsPartial) { Store.Put(PieceKey(step.Number), records); }
        else { AddRecords(state.PartialBytes == 0 ? records : JoinPieces(state.PartialBytes, records)); }
        int partial = step.IsPartial ? state.PartialBytes + records.Length : 0;
        Save(state with { Batches = state.Batches + 1, PartialBytes = partial });
        return RestoreReply.Done;
    }

    private ReadOnlySpan<byte> JoinPieces(int storedBytes, ReadOnlySpan<byte> last)
    {
        var whole = new ByteWriter(storedBytes + last.Length);
        using (ICursor pieces = Store.OpenCursor(FirstPieceKey, HostRecords.RestoreUpper))
        {
            for (bool isValid = pieces.SeekFirst(); isValid; isValid = pieces.Next()) { whole.Raw(pieces.Value); }
        }

        Store.DeleteRange(FirstPieceKey, HostRecords.RestoreUpper);
        whole.Raw(last);
        return whole.Written;
    }

    private void AddRecords(ReadOnlySpan<byte> records)
    {
        IRestoreRules rules = Rules;
        var reader = new ByteReader(records);
        while (!reader.AtEnd)
        {
            ReadOnlySpan<byte> key = reader.Bytes();
            ReadOnlySpan<byte> value = reader.Bytes();
            if (reader.Failed || key is [] or [0, ..]) { throw new InvalidDataException("A key is the host's."); }

            // Validates the key now. Flushes and compactions call FilterPrefixLength too, and a failure there would
            // stop the node.
            int prefix = machine.FilterPrefixLength(key);
            if (prefix < 1 || prefix > key.Length) { throw new InvalidDataException("A key is malformed."); }
            rules.Add(key, value, Store);
        }
    }

    private RestoreReply Seal(RestoreState state, in RestoreStep step, LogIndex index)
    {
        if (state.Stage == RestoreStage.Loading)
        {
            if (step.Number != state.Batches || state.PartialBytes > 0) { return RestoreReply.OutOfOrder; }
            if (!step.HasValidPoint) { throw new InvalidDataException("A revision or the clock is out of range."); }
            Save(state with { Stage = RestoreStage.Sealed, SealedAt = index, Point = step.Point });
            return RestoreReply.More;
        }

        if (state.Stage != RestoreStage.Sealed) { return RestoreReply.Done; }
        if (index == state.SealedAt || !Rules.BuildDerivedState(state.Point, clock.Applied, Store))
        {
            return RestoreReply.More;
        }

        Save(state with { Stage = RestoreStage.Derived });
        return RestoreReply.Done;
    }

    private RestoreReply Complete(RestoreState state, in RestoreStep step, int level)
    {
        if (state.Stage < RestoreStage.Derived) { return RestoreReply.OutOfOrder; }
        if (state.Stage == RestoreStage.Derived)
        {
            machine.FlushBufferedWrites(Store);
            bool hasDumpedUsers = Rules.Complete(state.Point, replica.Shard, Store);
            machine.Open(Store);
            if (!Rules.StaysOpen) { clock.Jump(state.Point.Clock); }
            state = state with { Stage = RestoreStage.Done, KeptUsers = !hasDumpedUsers };
            Save(state);
            if (level >= FeatureLevel.HistoryEpochs && !step.ContinuesHistory)
            {
                replica.BeginEpoch(replica.EntryMilliseconds, restoredEpochTime: (long)step.Source);
            }

            loop.Report(replica.Shard, "shard-restore", "state=done");
        }

        return state.KeptUsers ? RestoreReply.KeptUsers : RestoreReply.Done;
    }

    private void Save(RestoreState state)
    {
        state.Write(Store);
        SetState(state);
    }

    private void SetState(RestoreState? state)
    {
        _state = state;
        RefusesCommands =
            state is { Stage: RestoreStage.Closed } || (state is { IsInProgress: true } && !Rules.StaysOpen);
    }
}
