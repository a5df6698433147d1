using System.Collections.Immutable;
using Quorate.Core;
using Quorate.FrontDoors.Host;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Answers the questions of <see cref="ReplicaClient"/>. Thread-safe.</summary>
internal sealed class ReplicaAnswers(UpkeepContext context, KeeperSet keepers)
{
    /// <summary>True for a question that it answers.</summary>
    public static bool Takes(ReadOnlySpan<byte> question) =>
        question is [>= (byte)ShardQuestion.Fragments and <= (byte)ShardQuestion.Shortfall, _, ..];

    /// <summary>Answers a question that it takes. It declines one that is malformed.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId volume, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        var reply = new ByteWriter();
        var reader = new ByteReader(question.Span[2..]);
        var number = (ShardQuestion)question.Span[0];
        ImmutableArray<ChunkId> ids = number == ShardQuestion.Fragments ? ListCodec.ReadIds(ref reader) : [];
        ImmutableArray<NodeId> survivors = number == ShardQuestion.Shortfall
            ? ListCodec.Read(ref reader, HolderSet.MaxHolders, static (ref from) => new NodeId(from.U64()))
            : [];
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

        return stop.IsCancellationRequested
            ? new(RequestOutcome.NoShard, default)
            : new(RequestOutcome.Done, reply.WrittenMemory);
    }
}
