using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using ReadResult = Quorate.Node.ReadResult;

namespace Quorate.Backup;

/// <summary>
/// Reads the cluster for a member's own backup. Each shard comes from a view here or on a member that
/// holds it. Members trust each other, so no login is involved.
/// </summary>
internal sealed class MemberBackupSource(INodeClient node, DoorKinds kinds, TransactionDoor door) : IRunningCluster
{
    private static readonly StreamPipeWriterOptions Frames = new(minimumBufferSize: 128 * 1024, leaveOpen: true);

    private delegate Task<bool> Fetch(Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken stop);

    /// <inheritdoc/>
    public TimeProvider Clock { get; } = DoorScheduler.Of(node);

    /// <inheritdoc/>
    public async Task<ClusterContents> DescribeAsync(CancellationToken stop)
    {
        ReadResult read = await node.ReadClusterAsync(stop);
        using IReadView? records = read.View;
        Demand(read.Outcome, stop);
        KeyspaceList list = node.Keyspaces;
        IEnumerable<Keyspace> all = list.All.Prepend(Catalog.DefaultKeyspace);
        return new(node.Cluster.Value, [.. all.Select(keyspace => new KeyspaceSettings(
            keyspace.Name, kinds.Catalog.NameOf(keyspace.Machine), keyspace.Shard.Value,
            node.ReplicationFactorOf(keyspace.PlacedShards.First()), keyspace.QuotaBytes,
            list.CdcKeyspaces.Contains(keyspace.Name))
        {
            Limits = list.LimitsOf(keyspace.Name),
        })])
        {
            SeedSteps = SeedBook.ReadAll(records!),
            Notes = [.. list.Restoring.Select(static keyspace => ClusterContents.RestoringNote(keyspace.Name))],
        };
    }

    /// <inheritdoc/>
    public IChunkSource? Begin(KeyspaceSettings keyspace, int attempt, CancellationToken stop) =>
        kinds.Catalog.Find(keyspace.Kind) is { Dumps.Chunks: { } layout } kind
            ? new ChunkSource(kinds.Find(kind.Id)!.Chunks!, new(keyspace.Shard), layout, node.Time)
            : null;

    /// <inheritdoc/>
    public async Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop)
    {
        ImmutableArray<BackupShard> shards =
            await BackupShards.AwaitAsync(node, door.Inspector, DoorScheduler.Of(node), [Find(keyspace)], stop);
        foreach (BackupShard shard in shards)
        {
            ReadOnlyMemory<byte> question = GroupDump.Ask(shard.Group);
            bool hasDump = node.ShardCalls is { } others && !node.CanServe(shard.Shard)
                ? await FetchAsync((take, call) => AskAsync(others, shard.Shard, question, take, call), to, stop)
                : await CopyAsync(
                    await GroupDump.AnswerAsync(node, kinds.Catalog, shard.Shard, question, stop), to, stop);
            if (!hasDump) { throw new BackupInterruptedException("a shard was being split or moved"); }
        }
    }

    /// <inheritdoc/>
    public async Task<IMomentViews> PinAsync(ClusterContents contents, CancellationToken stop)
    {
        if (node.Level < FeatureLevel.Transactions)
        {
            throw new MomentUnsupportedException(
                "Some member runs an older version, which cannot take a backup as of one moment");
        }

        var moment = new PinnedMoment(node, door.Inspector, DoorScheduler.Of(node));
        try
        {
            return await moment.TryPinAsync([.. contents.Keyspaces.Select(Find)], stop) is { } failure
                ? throw new BackupInterruptedException(failure.Message)
                : new Views(node.Node, door.Inspector, moment);
        }
        catch
        {
            await moment.DisposeAsync();
            stop.ThrowIfCancellationRequested();
            throw;
        }
    }

    private static void Demand(RequestOutcome outcome, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        if (outcome != RequestOutcome.Done) { throw new BackupInterruptedException(RpcErrors.Of(outcome).Message); }
    }

    private static async Task<bool> AskAsync(
        IShardCalls others, ShardId shard, ReadOnlyMemory<byte> question, Func<ReadOnlyMemory<byte>, ValueTask> take,
        CancellationToken stop)
    {
        var request = new ShardRequest(RpcServer.DoorName, shard, question, IsRetryable: true) { OnReplyChunk = take };
        ProposeResult? answer = await others.CallShardAsync(request, stop);
        if (answer is { } result && !stop.IsCancellationRequested) { Demand(result.Outcome, stop); }
        return answer is { Outcome: RequestOutcome.Done };
    }

    private static async Task<bool> CopyAsync(ShardAnswer answer, Stream to, CancellationToken stop)
    {
        if (answer.Rest is not { } send)
        {
            Demand(answer.Outcome, stop);
            return false;
        }

        var writer = PipeWriter.Create(to, Frames);
        try
        {
            await send(writer);
        }
        catch (CorruptFileException e)
        {
            throw new BackupInterruptedException(e.Message, e); // The replica is set aside, so another one is next.
        }

        await writer.CompleteAsync();
        return true;
    }

    private static async Task<bool> FetchAsync(Fetch fetch, Stream to, CancellationToken stop)
    {
        using var call = CancellationTokenSource.CreateLinkedTokenSource(stop);
        ExceptionDispatchInfo? storeFailure = null;
        bool hasDump = false;
        bool isWhole = await fetch(TakeAsync, call.Token);
        storeFailure?.Throw();
        stop.ThrowIfCancellationRequested();
        return isWhole && hasDump;

        // A failure of the store must not look like a broken connection to the other member.
        async ValueTask TakeAsync(ReadOnlyMemory<byte> piece)
        {
            hasDump = true;
            try
            {
                if (storeFailure is null) { await to.WriteAsync(piece, stop); }
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                storeFailure = ExceptionDispatchInfo.Capture(e);
                await call.CancelAsync();
            }
        }
    }

    private Keyspace Find(KeyspaceSettings keyspace) => BackupShards.KeyspaceOf(node, new(keyspace.Shard))
        ?? throw new BackupInterruptedException($"keyspace {keyspace.Name} was deleted");

    private sealed class Views(NodeId self, ShardInspector inspector, PinnedMoment moment) : IMomentViews
    {
        public async Task DumpAsync(KeyspaceSettings keyspace, Stream to, CancellationToken stop)
        {
            PinnedKeyspace views = moment.Keyspaces[keyspace.Name];
            foreach ((ulong shard, ulong member) in views.Shards.Zip(views.Members))
            {
                bool hasDump = member == self.Value
                    ? await CopyAsync(
                        await inspector.AnswerAsync(ShardInspector.DumpQuestion(views.Pin, new(shard)), stop), to, stop)
                    : await FetchAsync(
                        (take, call) => inspector.DumpAsync(new(member), views.Pin, new(shard), take, call), to, stop);
                if (!hasDump) { throw new BackupInterruptedException($"the pinned view of shard {shard} is gone"); }
            }
        }

        public IRowSource? Compare(KeyspaceSettings keyspace, CancellationToken stop) =>
            moment.Keyspaces[keyspace.Name] is { Comparable: true } views ? new RowSource(inspector, views) : null;

        public ValueTask DisposeAsync() => moment.DisposeAsync();
    }

    private sealed class RowSource(ShardInspector inspector, PinnedKeyspace views) : IRowSource
    {
        public int Shards => views.Shards.Count;

        public async Task AskAsync(int shard, ReadOnlyMemory<byte> question, ByteWriter answer, CancellationToken stop)
        {
            var request = new CompareRowsRequest
            {
                Pin = views.Pin,
                Shard = views.Shards[shard],
                Member = views.Members[shard],
                Question = UnsafeByteOperations.UnsafeWrap(question),
            };
            if (await inspector.CompareAsync(request, answer, stop)) { return; }
            stop.ThrowIfCancellationRequested();
            throw new BackupInterruptedException($"the pinned view of shard {request.Shard} is gone");
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class ChunkSource(IChunkDoor door, ShardId keyspace, IChunkLayout layout, TimeProvider clock)
        : IChunkSource
    {
        private ChunkHold? _hold;

        public IChunkLayout Layout => layout;

        public async Task HoldAsync(CancellationToken stop) =>
            _hold ??= await ChunkHold.TakeAsync(door, keyspace, clock);

        public async Task<ReadOnlyMemory<byte>> ReadAsync(ExternalChunk chunk, CancellationToken stop)
        {
            try
            {
                return await _hold!.ReadAsync(chunk, stop);
            }
            catch (ChunkDoorException e)
            {
                throw new BackupInterruptedException(e.Message, e);
            }
        }

        public ValueTask DisposeAsync() => _hold?.DisposeAsync() ?? ValueTask.CompletedTask;
    }
}
