using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>What the queries of <see cref="ReplicaClient"/> read on this member. Without it, they decline.</summary>
internal sealed record LocalReplicas(UpkeepContext Context, KeeperSet Keepers);

/// <summary>Asks for the fragment in a member's file of each chunk. A fresh answer also syncs their names.</summary>
internal sealed class FragmentsQuery(LocalReplicas? own, bool isFresh, IReadOnlyList<ChunkId> ids)
    : S3Query<int?[]>(ShardQuestion.Fragments, isFresh, needsView: false)
{
    public override int MinLevel => FeatureLevel.StandbyMembers;

    public override async ValueTask<QueryResult<int?[]>> RunAsync(QuerySource source)
    {
        ShardId volume = source.Shard;
        if (own?.Keepers.Find(volume) is null) { return Declined; }
        int?[] fragments = new int?[ids.Count];
        for (int i = 0; i < fragments.Length && !source.Stop.IsCancellationRequested; i++)
        {
            ChunkHeader? header = await own.Context.Chunks.Files.ReadHeaderAsync(volume, ids[i]).ConfigureAwait(false);
            fragments[i] = header?.Fragment;
        }

        bool hasFailed = IsFresh && !await own.Context.Chunks.Files.SyncNamesAsync(volume).ConfigureAwait(false);
        return hasFailed || source.Stop.IsCancellationRequested ? Declined : Done(fragments);
    }

    protected override void WriteFields(ByteWriter to) => ListCodec.WriteIds(to, ids);

    protected override void WriteAnswer(int?[] answer, ByteWriter to)
    {
        foreach (int? fragment in answer)
        {
            to.Bool(fragment is not null);
            if (fragment is not null) { to.U8((byte)fragment); }
        }
    }

    protected override int?[] ReadAnswer(ref ByteReader from)
    {
        int?[] fragments = new int?[ids.Count];
        for (int i = 0; i < fragments.Length; i++) { fragments[i] = from.Bool() ? from.U8() : null; }
        return fragments;
    }
}

/// <summary>Asks how far a member has come with its files of a volume.</summary>
internal sealed class ProgressQuery(LocalReplicas? own, bool isFresh)
    : S3Query<ReplicaProgress>(ShardQuestion.Progress, isFresh, needsView: false)
{
    public override int MinLevel => FeatureLevel.StandbyMembers;

    public override ValueTask<QueryResult<ReplicaProgress>> RunAsync(QuerySource source) =>
        new(own?.Keepers.Find(source.Shard) is { } keeper ? Done(keeper.Progress) : Declined);

    protected override void WriteAnswer(ReplicaProgress answer, ByteWriter to)
    {
        to.VarInt(answer.VerifiedAt);
        to.VarInt(answer.CopiedAt);
        to.Bool(answer.AwaitsVoters);
    }

    protected override ReplicaProgress ReadAnswer(ref ByteReader from) =>
        new(from.VarInt(), from.VarInt(), from.Bool());
}

/// <summary>Asks how far a member has come with an index.</summary>
internal sealed class IndexProgressQuery(LocalReplicas? own, bool isFresh)
    : S3Query<IndexProgress>(ShardQuestion.IndexProgress, isFresh, needsView: own is not null)
{
    public override int MinLevel => FeatureLevel.VolumeRecovery;

    public override ValueTask<QueryResult<IndexProgress>> RunAsync(QuerySource source) => new(
        own is null || KeyspaceOfIndex(source) is null
            ? Declined
            : Done(new(source.View.AppliedIndex, own.Context.Reconciled.GetValueOrDefault(source.Shard))));

    protected override void WriteAnswer(IndexProgress answer, ByteWriter to)
    {
        to.U64(answer.Applied.Value);
        to.VarUInt((ulong)answer.Reconciled);
    }

    protected override IndexProgress ReadAnswer(ref ByteReader from) =>
        new(new(from.U64()), from.ReadCount(int.MaxValue));
}

/// <summary>Has a member count the chunks of its ledger or index that the survivors cannot supply.</summary>
internal sealed class ShortfallQuery(LocalReplicas? own, bool isIndex, bool isFresh, ImmutableArray<NodeId> survivors)
    : S3Query<ChunkShortfall>(isIndex ? ShardQuestion.IndexShortfall : ShardQuestion.Shortfall, isFresh, isIndex)
{
    private readonly bool _isIndex = isIndex;

    public override int MinLevel => _isIndex ? FeatureLevel.VolumeRecovery : FeatureLevel.StandbyMembers;

    public static ImmutableArray<NodeId> ReadSurvivors(ref ByteReader from) =>
        ListCodec.Read(ref from, HolderSet.MaxHolders, static (ref one) => new NodeId(one.U64()));

    public override async ValueTask<QueryResult<ChunkShortfall>> RunAsync(QuerySource source)
    {
        if (own is null) { return Declined; }
        var census = new ChunkCensus(own.Context, new(source.Node, own));
        if (_isIndex)
        {
            return KeyspaceOfIndex(source) is { } keyspace
                ? Done(await census.CountAsync(keyspace, source.View, survivors, source.Stop).ConfigureAwait(false))
                : Declined;
        }

        return own.Keepers.Find(source.Shard) is { } keeper
            && await census.CountAsync(keeper.Volume, survivors, source.Stop).ConfigureAwait(false) is { } shortfall
                ? Done(shortfall)
                : Declined;
    }

    protected override void WriteFields(ByteWriter to) =>
        ListCodec.Write(to, survivors, static (one, writer) => writer.U64(one.Value));

    protected override void WriteAnswer(ChunkShortfall answer, ByteWriter to)
    {
        to.VarInt(answer.Missing);
        to.VarInt(answer.Unchecked);
    }

    protected override ChunkShortfall ReadAnswer(ref ByteReader from) => new(from.VarInt(), from.VarInt());
}
