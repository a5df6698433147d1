using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Runtime.ExceptionServices;
using Quorate.Core;
using Quorate.FrontDoors.Admin;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Etcd;
using Quorate.FrontDoors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using ReadResult = Quorate.Node.ReadResult;

namespace Quorate.Backup;

/// <summary>
/// Reads the cluster for a member's own backup. Each shard comes from a linearizable view, here or on a member that
/// holds it. Members trust each other, so no login is involved.
/// </summary>
internal sealed class MemberBackupSource(INodeClient node, DoorKinds kinds) : IBackupSource
{
    private static readonly Keyspace Default =
        new(KeyspaceRules.DefaultName, ShardId.First, Catalog.KeyValue.Id, [], QuotaBytes: 0);

    private static readonly StreamPipeWriterOptions Frames = new(minimumBufferSize: 128 * 1024, leaveOpen: true);

    /// <inheritdoc/>
    public async Task<ClusterContents> DescribeAsync(CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(node.ClusterShard, ReadLevel.Linearizable, stop);
        read.View?.Dispose();
        Demand(read.Outcome, stop);
        KeyspaceList list = node.Keyspaces;
        return new(node.Cluster.Value, [.. list.All.Prepend(Default).Select(keyspace => new KeyspaceSettings(
            keyspace.Name, kinds.Catalog.NameOf(keyspace.Machine), keyspace.Shard.Value,
            node.CopiesOf(keyspace.PlacedShards.First()), keyspace.QuotaBytes, list.Told.Contains(keyspace.Name)))])
        {
            Notes = [.. list.Restoring.Select(static keyspace => ClusterContents.RestoringNote(keyspace.Name))],
        };
    }

    /// <inheritdoc/>
    public IChunkSource? Begin(KeyspaceSettings keyspace, int attempt, CancellationToken stop) =>
        kinds.Catalog.Find(keyspace.Kind) is { Dumps.Chunks: { } layout } kind
            ? new ChunkSource(kinds.Find(kind.Id)!.Chunks!, new(keyspace.Shard), layout)
            : null;

    /// <inheritdoc/>
    public async Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop)
    {
        var first = new ShardId(keyspace.Shard);
        Keyspace found = (first == ShardId.First ? Default : node.Keyspaces.Find(first))
            ?? throw new BackupInterruptedException("the keyspace was deleted");
        ImmutableArray<KeyspaceGroup> groups = GroupDump.GroupsOf(node, found);
        if (groups.IsEmpty) { await CopyAsync(first, default, to, stop); }
        foreach ((int index, KeyspaceGroup group) in groups.Index())
        {
            await CopyAsync(group.Shard, new(index, groups.Length, group.Slots), to, stop);
        }
    }

    private static void Demand(RequestOutcome outcome, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        if (outcome != RequestOutcome.Done) { throw new BackupInterruptedException(EtcdErrors.Of(outcome).Message); }
    }

    private async Task CopyAsync(ShardId shard, DumpGroup group, Stream to, CancellationToken stop)
    {
        ReadOnlyMemory<byte> question = GroupDump.Ask(group);
        bool hasDump = node.ShardCalls is { } others && !node.Shows(shard)
            ? await FetchAsync(others, shard, question, to, stop)
            : await ReadAsync(shard, question, to, stop);
        if (!hasDump) { throw new BackupInterruptedException("a shard was being split or moved"); }
    }

    private async Task<bool> ReadAsync(ShardId shard, ReadOnlyMemory<byte> question, Stream to, CancellationToken stop)
    {
        ShardAnswer answer = await GroupDump.AnswerAsync(node, kinds.Catalog, shard, question, stop);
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

    private static async Task<bool> FetchAsync(
        IShardCalls others, ShardId shard, ReadOnlyMemory<byte> question, Stream to, CancellationToken stop)
    {
        using var call = CancellationTokenSource.CreateLinkedTokenSource(stop);
        ExceptionDispatchInfo? storeFailure = null;
        bool hasDump = false;
        var request = new ShardRequest(EtcdServer.DoorName, shard, question, ChangesNothing: true) { Take = TakeAsync };
        ProposeResult? answer = await others.AskAsync(request, call.Token);
        storeFailure?.Throw();
        if (answer is { } result) { Demand(result.Outcome, stop); }
        return answer is not null && hasDump;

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

    private sealed class ChunkSource(IChunkDoor door, ShardId keyspace, IChunkLayout layout) : IChunkSource
    {
        private ChunkHold? _hold;

        public IChunkLayout Layout => layout;

        public async Task HoldAsync(CancellationToken stop) => _hold = await ChunkHold.TakeAsync(door, keyspace);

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
