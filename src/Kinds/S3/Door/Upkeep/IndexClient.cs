using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Reaches the index of a keyspace from any member. Thread-safe.</summary>
internal sealed class IndexClient(INodeClient node)
{
    /// <summary>Asks for the verdict on one batch of a volume's chunks. Returns null if there is no answer.</summary>
    /// <remarks>
    /// An index that a restore fills has its epoch before it has its bodies. So there is no answer during a restore,
    /// and only a fresh verdict, which cannot stem from that time, may lead to a deletion.
    /// </remarks>
    public async ValueTask<IndexVerdict[]?> JudgeAsync(
        ShardId index, ShardId volume, ChunkId[] ids, bool isFresh, CancellationToken stop)
    {
        if (node.Keyspaces.Find(index) is not { IsRestoring: false }) { return null; }
        var query = new VerdictsQuery(isFresh, volume, ids);
        IndexVerdict[]? verdicts =
            (await S3Queries.ClientOf(node).QueryAsync(index, query, stop: stop).ConfigureAwait(false)).Value;
        return verdicts?.Length == ids.Length ? verdicts : null;
    }

    /// <summary>Proposes a command. Returns null unless it is known to be applied.</summary>
    public async ValueTask<IndexReply?> ProposeAsync(ShardId index, IndexCommand command, CancellationToken stop)
    {
        ProposeResult result =
            await S3Queries.ClientOf(node).ProposeAsync(index, command.ToBytes(), stop: stop).ConfigureAwait(false);
        return result is { Outcome: RequestOutcome.Done, Reply.IsEmpty: false }
            ? IndexReply.Read(result.Reply.Span)
            : null;
    }

    /// <summary>Begins the next epoch, if the current one has lasted long enough.</summary>
    public ValueTask<IndexReply?> RaiseEpochAsync(ShardId index, TimeSpan minLength, CancellationToken stop) =>
        ProposeAsync(index, new RaiseEpoch(minLength), stop);
}

/// <summary>Asks an index whether it needs some chunks of a volume.</summary>
internal sealed class VerdictsQuery(bool isFresh, ShardId volume, IReadOnlyList<ChunkId> ids)
    : S3Query<IndexVerdict[]>(ShardQuestion.Verdicts, isFresh)
{
    public override ValueTask<QueryResult<IndexVerdict[]>> RunAsync(QuerySource source)
    {
        if (KeyspaceOfIndex(source) is not { IsRestoring: false }) { return new(Declined); }
        uint epoch = BodyQueries.Epoch(source.View);
        var verdicts = new IndexVerdict[ids.Count];
        StoredBody? body = null;
        for (int i = 0; i < verdicts.Length; i++)
        {
            if (body?.Id != ids[i].Body) { body = BodyQueries.Find(source.View, ids[i].Body); }
            verdicts[i] = DeletionRules.Judge(volume, ids[i], epoch, body);
        }

        return new(Done(verdicts));
    }

    protected override void WriteFields(ByteWriter to)
    {
        to.VarUInt(volume.Value);
        ListCodec.WriteIds(to, ids);
    }

    protected override void WriteAnswer(IndexVerdict[] answer, ByteWriter to) =>
        ListCodec.Write(to, answer, static (verdict, writer) =>
        {
            (ChunkFate fate, int length, uint crc) = verdict;
            writer.U8((byte)fate);
            writer.VarUInt((ulong)length);
            writer.U32(crc);
        });

    protected override IndexVerdict[] ReadAnswer(ref ByteReader from) =>
    [
        .. ListCodec.Read(ref from, LedgerCommands.MaxBatch, static (ref one) =>
            new IndexVerdict((ChunkFate)one.U8(), one.ReadCount(int.MaxValue), one.U32())),
    ];
}
