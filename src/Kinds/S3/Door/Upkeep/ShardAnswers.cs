using System.Collections.Immutable;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>The first byte of a question about a shard. Members exchange these numbers, so they never change.</summary>
internal enum ShardQuestion : byte
{
    VolumeStatus = 0x20,
    FindRows = 0x21,
    ListRows = 0x22,
    Fragments = 0x23,
    Progress = 0x24,
    Shortfall = 0x25,
    IndexProgress = 0x26,
    IndexShortfall = 0x27,
    Verdicts = 0x30,
}

/// <summary>Asks and answers questions about an index or a volume, on this member or on another.</summary>
internal static class ShardAnswers
{
    /// <summary>Returns the client that reaches indexes and volumes from any member.</summary>
    public static RoutedNodeClient RouterOf(INodeClient node) =>
        RoutedNodeClient.ForAnyMember(node, S3Kind.Machine.Name);

    /// <summary>Begins a question: its number, and whether the view must be linearizable.</summary>
    public static ByteWriter Begin(ShardQuestion question, bool isFresh)
    {
        var writer = new ByteWriter();
        writer.U8((byte)question);
        writer.Bool(isFresh);
        return writer;
    }

    /// <summary>Has one view of the shard answer a question. Returns null if no member could answer.</summary>
    public static async ValueTask<T?> AskAsync<T>(
        INodeClient node, ShardId shard, ByteWriter question, ValueDecoder<T> read, CancellationToken stop)
        where T : class
    {
        (RoutedNodeClient router, ReadOnlyMemory<byte> bytes) = (RouterOf(node), question.WrittenMemory);
        ProposeResult result =
            (router.IsAway(shard) ? await router.AskAsync(shard, bytes, stop).ConfigureAwait(false) : null)
            ?? await QueryAsync(node, shard, bytes, stop).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { return null; }
        var reader = new ByteReader(result.Reply.Span);
        T value = read(ref reader);
        return reader.AtEnd ? value : null;
    }

    /// <inheritdoc cref="IShardDoor.AnswerAsync"/>
    public static async ValueTask<ShardAnswer> AnswerAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ProposeResult result = question.Span is [RoutedNodeClient.Propose, _, ..]
            ? await node.ProposeAsync(shard, question[1..], stop).ConfigureAwait(false)
            : await QueryAsync(node, shard, question, stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply);
    }

    /// <summary>Answers a question from this member's replica. It declines what it cannot answer.</summary>
    public static async ValueTask<ProposeResult> QueryAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ReadLevel level = question.Span is [_, 1, ..] ? ReadLevel.Linearizable : ReadLevel.Local;
        ReadResult read = await node.ReadAsync(shard, level, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return new(read.Outcome, default); }
        try
        {
            var reply = new ByteWriter();
            if (TryAnswer(node, shard, view, question.Span, reply))
            {
                return new(RequestOutcome.Done, reply.WrittenMemory);
            }
        }
        catch (CorruptFileException damage)
        {
            node.Damaged(shard, damage);
        }
        catch (DiskException)
        {
            // Another member may be able to answer.
        }

        return new(RequestOutcome.NoShard, default);
    }

    private static bool TryAnswer(
        INodeClient node, ShardId shard, IReadView view, ReadOnlySpan<byte> question, ByteWriter reply)
    {
        if (node.Keyspaces.Find(shard) is not { } keyspace || keyspace.Machine != S3Kind.Machine.Id) { return false; }
        bool isVolume = keyspace.VolumeOf(shard) is not null;
        var reader = new ByteReader(question);
        var number = (ShardQuestion)reader.U8();
        reader.Bool();
        switch (number)
        {
            case ShardQuestion.VolumeStatus when isVolume && VolumeStatus.Of(node, shard, view) is { } status:
                status.Write(reply);
                break;
            case ShardQuestion.FindRows when isVolume:
                ImmutableArray<ChunkId> ids = ListCodec.ReadIds(ref reader);
                WriteRows(reply, ids.Select(id => LedgerQueries.Find(view, id)).OfType<LedgerRow>());
                break;
            case ShardQuestion.ListRows when isVolume:
                ChunkId? after = reader.Bool() ? ChunkId.Read(ref reader) : null;
                WriteRows(reply, LedgerQueries.Rows(view, after).Take(LedgerCommands.MaxBatch));
                break;
            case ShardQuestion.Verdicts when !isVolume && !keyspace.IsRestoring:
                IndexClient.Judge(view, ref reader, reply);
                break;
            default:
                return false;
        }

        return reader.AtEnd;
    }

    private static void WriteRows(ByteWriter reply, IEnumerable<LedgerRow> rows) =>
        ListCodec.Write(reply, rows.ToList(), static (row, to) => row.Write(to));
}
