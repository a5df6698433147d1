using System.Collections.Immutable;
using Quorate.Core;
using Quorate.FrontDoors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Answers the questions of <see cref="ReplicaClient"/>. Thread-safe.</summary>
internal sealed class ReplicaAnswers(UpkeepContext context, KeeperSet keepers)
{
    /// <summary>True for a question that it answers.</summary>
    public static bool Takes(ReadOnlySpan<byte> question) =>
        question is [>= (byte)ShardQuestion.Fragments and <= (byte)ShardQuestion.IndexShortfall, _, ..];

    /// <summary>Answers a question that it takes. It declines one that is malformed.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId volume, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        var reply = new ByteWriter();
        var reader = new ByteReader(question.Span[2..]);
        var number = (ShardQuestion)question.Span[0];
        ImmutableArray<ChunkId> ids = number == ShardQuestion.Fragments ? ListCodec.ReadIds(ref reader) : [];
        ImmutableArray<NodeId> survivors = number is ShardQuestion.Shortfall or ShardQuestion.IndexShortfall
            ? ListCodec.Read(ref reader, HolderSet.MaxHolders, static (ref from) => new NodeId(from.U64()))
            : [];
        bool isFresh = question.Span[1] == 1;
        if (reader.AtEnd && number is ShardQuestion.IndexProgress or ShardQuestion.IndexShortfall)
        {
            return await AnswerForIndexAsync(volume, number, isFresh, survivors, stop).ConfigureAwait(false);
        }

        if (!reader.AtEnd || keepers.Find(volume) is not { } keeper) { return new(RequestOutcome.NoShard, default); }
        if (number == ShardQuestion.Progress)
        {
            ReplicaProgress progress = keeper.Progress;
            reply.VarInt(progress.VerifiedAt);
            reply.VarInt(progress.CopiedAt);
            reply.Bool(progress.AwaitsVoters);
        }
        else if (number == ShardQuestion.Shortfall)
        {
            var census = new ChunkCensus(context, new(context.Node, this));
            if (await census.CountAsync(keeper.Volume, survivors, stop).ConfigureAwait(false) is not { } shortfall)
            {
                return new(RequestOutcome.NoShard, default);
            }

            reply.VarInt(shortfall.Missing);
            reply.VarInt(shortfall.Unchecked);
        }

        foreach (ChunkId id in ids.TakeWhile(_ => !stop.IsCancellationRequested))
        {
            ChunkHeader? header = await context.Chunks.Files.ReadHeaderAsync(volume, id).ConfigureAwait(false);
            reply.Bool(header is not null);
            if (header is not null) { reply.U8((byte)header.Fragment); }
        }

        bool hasFailed = isFresh && !await context.Chunks.Files.SyncNamesAsync(volume).ConfigureAwait(false);
        return hasFailed || stop.IsCancellationRequested
            ? new(RequestOutcome.NoShard, default)
            : new(RequestOutcome.Done, reply.WrittenMemory);
    }

    private async ValueTask<ShardAnswer> AnswerForIndexAsync(
        ShardId index, ShardQuestion number, bool isFresh, ImmutableArray<NodeId> survivors, CancellationToken stop)
    {
        ReadLevel level = isFresh ? ReadLevel.Linearizable : ReadLevel.Local;
        ReadResult read = await context.Node.ReadAsync(index, level, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null || context.Node.Keyspaces.Find(index) is not { } keyspace || keyspace.Shard != index
            || keyspace.Machine != S3Kind.Machine.Id)
        {
            return new(RequestOutcome.NoShard, default);
        }

        var reply = new ByteWriter();
        if (number == ShardQuestion.IndexProgress)
        {
            reply.U64(view.AppliedIndex.Value);
            reply.VarUInt((ulong)context.Reconciled.GetValueOrDefault(index));
        }
        else
        {
            var census = new ChunkCensus(context, new(context.Node, this));
            ChunkShortfall shortfall = await census.CountAsync(keyspace, view, survivors, stop).ConfigureAwait(false);
            reply.VarInt(shortfall.Missing);
            reply.VarInt(shortfall.Unchecked);
        }

        return new(RequestOutcome.Done, reply.WrittenMemory);
    }
}
