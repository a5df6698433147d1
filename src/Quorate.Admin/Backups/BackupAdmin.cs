using System.Collections.Immutable;
using System.Security.Cryptography;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Admin;

/// <summary>
/// Serves etcdserverpb.Maintenance/Snapshot: a dump of the keyspace as of one revision, in Quorate's own format. Its
/// SHA-256 comes last, as etcd's clients expect.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
internal sealed class BackupAdmin(ServedKeyspace served)
{
    // Of the format: etcd's own version would promise a file that etcd can restore.
    private const string SnapshotVersion = "quorate-dump-1";

    private static readonly RpcError NotPinned =
        new(GrpcStatus.Unavailable, "the pinned view of a shard is gone, or its member does not answer");

    private static readonly RpcError WouldBePlaintext = new(
        GrpcStatus.FailedPrecondition,
        "the data is encrypted at rest, and this client would save it in plaintext; use 'quorate snapshot "
        + "save' with --backup-key-file, or start the members with --allow-unencrypted-snapshots");

    private readonly MemberServices _member = served.Member;
    private readonly INodeClient _node = served.Node;
    private readonly ShardId _shard = served.Shard;

    private TransactionDoor? Door => _member.Doors.OfType<TransactionDoor>().FirstOrDefault();

    /// <remarks>
    /// One view is held while the client reads, so writes go on, and what it needs stays on the disk; in memory is a
    /// frame. The dump is measured first, so that clients learn its size. Several shards are dumped as of one moment.
    /// </remarks>
    public async ValueTask<RpcError?> Snapshot(IRpcStream stream, RpcCall call)
    {
        StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (read.Request is not SnapshotRequest request) { return read.Error ?? RpcErrors.CutShort; }
        if (request.Pinned is { } pinned)
        {
            return await SendPinned(stream, pinned, call, request.SkipDamaged).ConfigureAwait(false);
        }

        // The commands of release 4 make the check without announcing it. Older ones send the same bytes.
        if (!request.ChecksEncryption && !request.ShardByShard && !call.IsOwnClient
            && _node is { HasEncryptedData: true, AllowsUnencryptedSnapshots: false })
        {
            return WouldBePlaintext;
        }

        if (request.WithoutChunks || _member.Kinds.Find(served.Machine)?.Chunks is not { } door)
        {
            return await SendAll(stream, request, chunks: null, call).ConfigureAwait(false);
        }

        // The hold must precede the view of the dump, and only an administrator may take one.
        (IReadView? users, RpcError? denied) =
            await served.Read(ReadLevel.Local, call, allowedOnLearner: true, KvNeeds.Root).ConfigureAwait(false);
        if (users is null) { return denied; }
        users.Dispose();
        await using ChunkHold hold = await ChunkHold.TakeAsync(door, _shard, _node.Time).ConfigureAwait(false);
        try
        {
            return await SendAll(stream, request, hold, call).ConfigureAwait(false);
        }
        catch (ChunkDoorException failure)
        {
            return ChunkAdmin.ErrorOf(failure);
        }
    }

    /// <summary>Serves restorepb.Restores/CompareRows.</summary>
    public async ValueTask<RpcError?> Compare(IRpcStream stream, RpcCall call)
    {
        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: true).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        var answer = new ByteWriter();
        while (true)
        {
            StreamRead read = await ChunkAdmin.NextRequestAsync(stream, call).ConfigureAwait(false);
            if (read.Request is not CompareRowsRequest request) { return read.Error; }
            answer.Clear();
            if (Door is not { } door || !IsOwnShard(request.Shard)
                || !await door.Inspector.CompareAsync(request, answer, call.Stop).ConfigureAwait(false))
            {
                return NotPinned;
            }

            for (int sent = 0, count = -1; count != 0; sent += count)
            {
                count = Math.Min(answer.Length - sent, ExternalChunk.PieceBytes);
                var piece = new CompareRowsResponse
                {
                    Data = ByteString.CopyFrom(answer.Written.Slice(sent, count)),
                    EncryptedAtRest = _node.HasEncryptedData,
                };
                await stream.WriteAsync(piece, call.Stop).ConfigureAwait(false);
                await stream.FlushAsync(call.Stop).ConfigureAwait(false);
            }
        }
    }

    private bool IsOwnShard(ulong shard) =>
        shard == _shard.Value || _node.Keyspaces.Find(new ShardId(shard))?.Shard == _shard;

    private async ValueTask<RpcError?> SendAll(
        IRpcStream stream, SnapshotRequest request, ChunkHold? chunks, RpcCall call)
    {
        if (BackupShards.KeyspaceOf(_node, _shard) is not { } keyspace) { return RpcErrors.KeyspaceNotFound; }
        TransactionDoor? door = Door;
        if (!keyspace.DataRole.IsOnlyDataShard && !request.ShardByShard && door is not null
            && _node.Level >= FeatureLevel.Transactions)
        {
            return await SendMoment(stream, door, call).ConfigureAwait(false);
        }

        ImmutableArray<BackupShard> shards = await BackupShards
            .AwaitAsync(_node, door?.Inspector, _member.Scheduler, [keyspace], call.Stop).ConfigureAwait(false);

        // Like etcd, a member without a quorum still sends its own replica, which may be all that is left.
        bool isSingle = shards.Length == 1;
        bool mayBeStale = isSingle && shards[0].Obstacle == MomentObstacle.NoAnswer;
        if (!request.ShardByShard && shards[0].Obstacle == MomentObstacle.PreparedPart)
        {
            return Refusal(shards[0].Error!);
        }

        // The other groups are read as they are now, so the users that protect them must not come from an older state.
        (IReadView? view, RpcError? error) = await served.Read(
            isSingle ? ReadLevel.Local : ReadLevel.Linearizable,
            call, allowedOnLearner: true, KvNeeds.Root).ConfigureAwait(false);
        if (view is null) { return error; }
        if (request.ShardByShard && served.IsDefault) { door?.CountInconsistentBackup(); }
        using var sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using (view)
        {
            error = await Send(stream, view, _shard, shards[0].Group, request.SinceRevision, sha, call, chunks)
                .ConfigureAwait(false);
        }

        for (int i = 1; i < shards.Length && error is null; i++)
        {
            error = await SendGroup(stream, shards[i].Shard, shards[i].Group, sha, call).ConfigureAwait(false);
        }

        return error ?? await SendHash(stream, sha, new() { MayBeStale = mayBeStale }, call).ConfigureAwait(false);
    }

    // A snapshot has no manifest that could carry a warning, so it fails if it finds no moment.
    private async ValueTask<RpcError?> SendMoment(IRpcStream stream, TransactionDoor door, RpcCall call)
    {
        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: true).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        await using var moment = new PinnedMoment(_node, door.Inspector, _member.Scheduler);
        for (int attempt = 1; BackupShards.KeyspaceOf(_node, _shard) is { } keyspace; attempt++)
        {
            if (await moment.TryPinAsync([keyspace], call.Stop).ConfigureAwait(false) is not { } failure)
            {
                return await SendPinned(stream, moment.Keyspaces[keyspace.Name], call).ConfigureAwait(false);
            }

            if (attempt == BackupMoment.MaxAttempts) { return Refusal(failure); }
            await Task.Delay(BackupMoment.PauseAfter(attempt), _node.Time, call.Stop).ConfigureAwait(false);
        }

        return RpcErrors.KeyspaceNotFound;
    }

    // The caller administers this keyspace, and may read no other one that the same pin holds.
    private async ValueTask<RpcError?> SendPinned(
        IRpcStream stream, PinnedKeyspace pinned, RpcCall call, bool skipsDamage = false)
    {
        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: true).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        if (Door is not { } door || pinned.Shards.Count == 0 || pinned.Shards.Count != pinned.Members.Count
            || !pinned.Shards.All(IsOwnShard))
        {
            return NotPinned;
        }

        using var sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var last = new SnapshotResponse { OneMoment = true };
        for (int i = 0; i < pinned.Shards.Count; i++)
        {
            (var shard, var member) = (new ShardId(pinned.Shards[i]), new NodeId(pinned.Members[i]));
            if (member != _node.Node)
            {
                bool isWhole = await door.Inspector.DumpAsync(
                    member, pinned.Pin, shard, piece => Send(stream, piece, left: 0, sha, call), call.Stop)
                    .ConfigureAwait(false);
                if (!isWhole) { return NotPinned; }
                continue;
            }

            if (door.Pins.Take(pinned.Pin, shard) is not { } own) { return NotPinned; }
            using IReadView view = own.View;
            DumpContent content = served.Kinds.Find(served.Machine)!.Dumps;
            DumpSalvage? salvage = skipsDamage
                ? await Task.Run(() => DumpSalvage.Of(view, own.Header, content), call.Stop).ConfigureAwait(false)
                : null;
            await Send(stream, view, own.Header, sha, call, chunks: null, salvage).ConfigureAwait(false);
            last.Skipped.Add(salvage?.ListLosses() ?? []);
        }

        return await SendHash(stream, sha, last, call).ConfigureAwait(false);
    }

    private static RpcError Refusal(RpcError cause) => cause with
    {
        Message = $"the keyspace cannot be saved as of one moment: {cause.Message}. Try again, or use 'quorate backup "
            + "--all', which accepts an inconsistent backup with a warning",
    };

    private static async ValueTask<RpcError?> SendHash(
        IRpcStream stream, IncrementalHash sha, SnapshotResponse last, RpcCall call)
    {
        (last.Blob, last.Version) = (ByteString.CopyFrom(sha.GetHashAndReset()), SnapshotVersion);
        await stream.WriteAsync(last, call.Stop).ConfigureAwait(false);
        return null;
    }

    // From here, or from a member that has it.
    private async ValueTask<RpcError?> SendGroup(
        IRpcStream stream, ShardId shard, DumpGroup group, IncrementalHash sha, RpcCall call)
    {
        while (true)
        {
            // A replica that is still being filled would answer once it is, and this call has not that much time.
            if (_node.ShardCalls is not { } others || _node.CanServe(shard))
            {
                ReadResult read = await _node.ReadAsync(shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
                if (read.View is { } view)
                {
                    using (view)
                    {
                        return await Send(stream, view, shard, group, since: 0, sha, call).ConfigureAwait(false);
                    }
                }

                if (read.Outcome != RequestOutcome.NoShard || _node.ShardCalls is null)
                {
                    return RpcErrors.Of(read.Outcome);
                }

                continue; // It has just left.
            }

            bool hasCome = false;
            var question = new ShardRequest(RpcServer.DoorName, shard, GroupDump.Ask(group), IsRetryable: true)
            {
                OnReplyChunk = async piece =>
                {
                    hasCome = true;
                    await Send(stream, piece, left: 0, sha, call).ConfigureAwait(false);
                },
            };

            // No answer means that the replica has moved to this member meanwhile.
            if (await others.CallShardAsync(question, call.Stop).ConfigureAwait(false) is not { } answer) { continue; }
            return answer.Outcome != RequestOutcome.Done ? RpcErrors.Of(answer.Outcome)
                : hasCome ? null
                : RpcErrors.KeyspaceGroupsChange;
        }
    }

    private async ValueTask<RpcError?> Send(
        IRpcStream stream, IReadView view, ShardId shard, DumpGroup group, long since,
        IncrementalHash sha, RpcCall call, ChunkHold? chunks = null)
    {
        (DumpHeader header, RpcError? error) =
            GroupDump.Describe(_node, view, shard, served.Kinds.Find(served.Machine)!, group, since);
        if (error is null) { await Send(stream, view, header, sha, call, chunks).ConfigureAwait(false); }
        return error;
    }

    private async ValueTask Send(
        IRpcStream stream, IReadView view, DumpHeader header, IncrementalHash sha, RpcCall call, ChunkHold? chunks,
        DumpSalvage? salvage = null)
    {
        MachineKind kind = served.Kinds.Find(served.Machine)!;
        IChunkLayout? layout = chunks is null ? null : kind.Dumps.Chunks;
        long left = await Measure(view, header, layout, salvage, call.Stop).ConfigureAwait(false);
        using var writer = new DumpWriter(view, header, kind, salvage) { Embeds = layout };
        var frame = new ByteWriter(128 * 1024);
        while (writer.MoveNext(frame))
        {
            await SendFrame().ConfigureAwait(false);
            foreach (ExternalChunk chunk in writer.DueChunks)
            {
                ReadOnlyMemory<byte> rest = await chunks!.ReadAsync(chunk, call.Stop).ConfigureAwait(false);
                while (!rest.IsEmpty)
                {
                    rest = rest[writer.WriteChunk(frame, rest.Span)..];
                    await SendFrame().ConfigureAwait(false);
                }
            }
        }

        async ValueTask SendFrame()
        {
            left -= frame.Length;
            await Send(stream, frame.WrittenMemory, left, sha, call).ConfigureAwait(false);
            frame.Clear();
        }
    }

    private async ValueTask Send(
        IRpcStream stream, ReadOnlyMemory<byte> piece, long left, IncrementalHash sha, RpcCall call)
    {
        sha.AppendData(piece.Span);
        var response = new SnapshotResponse
        {
            Blob = ByteString.CopyFrom(piece.Span),
            RemainingBytes = (ulong)left,
            Version = SnapshotVersion,
            EncryptedAtRest = _node.HasEncryptedData,
        };
        await stream.WriteAsync(response, call.Stop).ConfigureAwait(false);
        await stream.FlushAsync(call.Stop).ConfigureAwait(false);
    }

    private async ValueTask<long> Measure(
        IReadView view, DumpHeader header, IChunkLayout? layout, DumpSalvage? salvage, CancellationToken stop)
    {
        MachineKind kind = served.Kinds.Find(served.Machine)!;
        using var measured = new DumpWriter(view, header, kind, salvage) { Embeds = layout };
        var frame = new ByteWriter(128 * 1024);
        long all = 0;
        await _member.Memory.Turns.RunAsync(view, Step, stop).ConfigureAwait(false);
        return all;

        bool Step(IStoreReader _, long bytes)
        {
            for (; bytes > 0; bytes -= frame.Length)
            {
                frame.Clear();
                if (!measured.MoveNext(frame)) { return true; }
                all += frame.Length + measured.DueChunks.Sum(measured.SkipChunk);
            }

            return false;
        }
    }
}
