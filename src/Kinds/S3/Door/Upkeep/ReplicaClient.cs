using Quorate.Core;
using Quorate.FrontDoors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>How far a replica has come with its files. The numbers are sequences of the ledger.</summary>
/// <param name="VerifiedAt">As of this, it has reported the files that it had when it became a voter.</param>
/// <param name="CopiedAt">As of this, it had a file for each chunk, as a standby member.</param>
/// <param name="AwaitsVoters">The <see cref="VolumeStatus.IsVerifying"/> of its keeper.</param>
internal sealed record ReplicaProgress(long VerifiedAt, long CopiedAt, bool AwaitsVoters)
{
    /// <summary>Stands for a sequence that the replica has not reached.</summary>
    public const long NotYet = -1;

    /// <summary>True if the ledger may lack some of the replica's files at a sequence.</summary>
    public bool IsVerifyingAt(long sequence) => VerifiedAt == NotYet || VerifiedAt > sequence;
}

/// <summary>How far a member has come with an index.</summary>
/// <param name="Applied">The last entry that its replica has applied.</param>
/// <param name="Reconciled">See <see cref="UpkeepContext.Reconciled"/>.</param>
internal sealed record IndexProgress(LogIndex Applied, int Reconciled);

/// <summary>The chunks of a volume or an index that some members cannot supply.</summary>
/// <param name="Missing">Those of which they have no copy, or too few distinct fragments.</param>
/// <param name="Unchecked">Those for which the time was too short.</param>
internal sealed record ChunkShortfall(long Missing, long Unchecked);

/// <summary>Asks one particular member about files that the ledger does not record. Thread-safe.</summary>
/// <remarks>A query needs no quorum. It returns null if the member did not answer.</remarks>
/// <param name="node">This member.</param>
/// <param name="own">Answers for this member. Without it, only other members answer.</param>
internal sealed class ReplicaClient(INodeClient node, ReplicaAnswers? own = null)
{
    /// <summary>The fragment in the member's file of each chunk. Only headers are read.</summary>
    public ValueTask<int?[]?> FragmentsAsync(NodeId member, ShardId volume, ChunkId[] ids, CancellationToken stop) =>
        FragmentsAsync(member, volume, ids, isDurable: false, stop);

    /// <summary>The same. For a durable answer, the member also syncs the names of the files.</summary>
    public ValueTask<int?[]?> FragmentsAsync(
        NodeId member, ShardId volume, ChunkId[] ids, bool isDurable, CancellationToken stop)
    {
        ByteWriter question = ShardAnswers.Begin(ShardQuestion.Fragments, isFresh: isDurable);
        ListCodec.WriteIds(question, ids);
        return AskAsync(member, volume, question, Read, stop);

        int?[] Read(ref ByteReader reader)
        {
            int?[] fragments = new int?[ids.Length];
            for (int i = 0; i < fragments.Length; i++) { fragments[i] = reader.Bool() ? reader.U8() : null; }
            return fragments;
        }
    }

    /// <summary>How far the member has come.</summary>
    public ValueTask<ReplicaProgress?> ProgressAsync(NodeId member, ShardId volume, CancellationToken stop) => AskAsync(
        member, volume, ShardAnswers.Begin(ShardQuestion.Progress, isFresh: false),
        static (ref ByteReader from) => new ReplicaProgress(from.VarInt(), from.VarInt(), from.Bool()), stop);

    /// <summary>How far the member has come with an index.</summary>
    public ValueTask<IndexProgress?> IndexProgressAsync(
        NodeId member, ShardId index, bool isFresh, CancellationToken stop) => AskAsync(
        member, index, ShardAnswers.Begin(ShardQuestion.IndexProgress, isFresh),
        static (ref ByteReader from) => new IndexProgress(new(from.U64()), from.Count(int.MaxValue)), stop);

    /// <summary>Asks the leader of an index for a position that includes all that is committed now.</summary>
    public async ValueTask<LogIndex?> CommittedAsync(ShardId index, CancellationToken stop) =>
        node.StatusOf(index) is { Leader.IsNone: false } status
            ? (await IndexProgressAsync(status.LeaderNode, index, isFresh: true, stop).ConfigureAwait(false))?.Applied
            : null;

    /// <summary>The progress of the voters that answer, and after a recovery of the other full members too.</summary>
    public async Task<ReplicaProgress[]> AskVotersAsync(ShardId volume, VolumeStatus status, CancellationToken stop)
    {
        bool isRecovered = UpkeepContext.WasRecovered(node);
        ReplicaProgress?[] answers = await Task.WhenAll(status.Replicas
            .Where(one => one.IsVoter || (isRecovered && node.PlacementMap?.IsStandby(one.Node) != true))
            .Select(one => ProgressAsync(one.Node, volume, stop).AsTask())).ConfigureAwait(false);
        return [.. answers.OfType<ReplicaProgress>()];
    }

    /// <summary>Has the member count the chunks of its ledger or index that the survivors cannot supply.</summary>
    public ValueTask<ChunkShortfall?> ShortfallAsync(
        NodeId member, ShardId shard, IReadOnlyCollection<NodeId> survivors, CancellationToken stop)
    {
        bool isIndex = node.Keyspaces.Find(shard)?.Shard == shard;
        ByteWriter question =
            ShardAnswers.Begin(isIndex ? ShardQuestion.IndexShortfall : ShardQuestion.Shortfall, isFresh: false);
        ListCodec.Write(question, survivors, static (one, to) => to.U64(one.Value));
        return AskAsync(
            member, shard, question, static (ref ByteReader from) => new ChunkShortfall(from.VarInt(), from.VarInt()),
            stop);
    }

    private async ValueTask<T?> AskAsync<T>(
        NodeId member, ShardId volume, ByteWriter question, ValueDecoder<T> read, CancellationToken stop)
        where T : class
    {
        ReadOnlyMemory<byte> reply = default;
        int level = question.Written[0] > (byte)ShardQuestion.Shortfall
            ? FeatureLevel.FifthRelease
            : FeatureLevel.StandbyMembers;
        if (member == node.Node && own is not null)
        {
            ShardAnswer answer = await own.AnswerAsync(volume, question.WrittenMemory, stop).ConfigureAwait(false);
            reply = answer.Reply;
        }
        else if (member != node.Node && node.Level >= level && node.IsConnectedTo(member)
            && node.ShardCalls is { } calls)
        {
            var request = new ShardRequest(S3Kind.Machine.Name, volume, question.WrittenMemory, ChangesNothing: true);
            ProposeResult result = await calls.AskMemberAsync(member, request, stop).ConfigureAwait(false);
            if (result.Outcome == RequestOutcome.Done) { reply = result.Reply; }
        }

        if (reply.IsEmpty) { return null; }
        var reader = new ByteReader(reply.Span);
        T value = read(ref reader);
        return reader.AtEnd ? value : null;
    }
}
