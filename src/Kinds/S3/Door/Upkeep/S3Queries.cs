using Quorate.Core;
using Quorate.Doors.Shards;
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

/// <summary>What the door answers for other members.</summary>
internal static class S3Queries
{
    public static readonly QueryTable<LocalReplicas> Table = new QueryTable<LocalReplicas>()
        .AddCommands()
        .Add((byte)ShardQuestion.VolumeStatus, static (_, ref from) => new StatusQuery(from.Bool()))
        .Add((byte)ShardQuestion.FindRows, static (_, ref from) =>
            new FindRowsQuery(from.Bool(), ListCodec.ReadIds(ref from)))
        .Add((byte)ShardQuestion.ListRows, static (_, ref from) =>
            new ListRowsQuery(from.Bool(), from.Bool() ? ChunkId.Read(ref from) : null))
        .Add((byte)ShardQuestion.Fragments, static (own, ref from) =>
            new FragmentsQuery(own, from.Bool(), ListCodec.ReadIds(ref from)))
        .Add((byte)ShardQuestion.Progress, static (own, ref from) => new ProgressQuery(own, from.Bool()))
        .Add((byte)ShardQuestion.Shortfall, static (own, ref from) =>
            new ShortfallQuery(own, isIndex: false, from.Bool(), ShortfallQuery.ReadSurvivors(ref from)))
        .Add((byte)ShardQuestion.IndexProgress, static (own, ref from) => new IndexProgressQuery(own, from.Bool()))
        .Add((byte)ShardQuestion.IndexShortfall, static (own, ref from) =>
            new ShortfallQuery(own, isIndex: true, from.Bool(), ShortfallQuery.ReadSurvivors(ref from)))
        .Add((byte)ShardQuestion.Verdicts, static (_, ref from) =>
            new VerdictsQuery(from.Bool(), new(from.VarUInt()), ListCodec.ReadIds(ref from)));

    /// <summary>Returns the client that reaches indexes and volumes from any member.</summary>
    public static ShardClient ClientOf(INodeClient node) => ShardClient.ForAnyMember(node, S3Kind.Machine.Name);
}

/// <summary>A query about an index or a volume. Its second byte says whether the answer must be fresh.</summary>
internal abstract class S3Query<T>(ShardQuestion question, bool isFresh, bool needsView = true)
    : ShardQuery<T>((byte)question, !needsView ? null : isFresh ? ReadLevel.Linearizable : ReadLevel.Local)
{
    protected bool IsFresh => isFresh;

    protected static bool IsVolume(QuerySource source) => KeyspaceOf(source)?.VolumeOf(source.Shard) is not null;

    /// <summary>Returns the keyspace if the shard is its index, and otherwise null.</summary>
    protected static Keyspace? KeyspaceOfIndex(QuerySource source) =>
        KeyspaceOf(source) is { } keyspace && keyspace.Shard == source.Shard ? keyspace : null;

    protected sealed override void Write(ByteWriter to)
    {
        to.Bool(isFresh);
        WriteFields(to);
    }

    protected virtual void WriteFields(ByteWriter to)
    {
    }

    private static Keyspace? KeyspaceOf(QuerySource source) =>
        source.Node.Keyspaces.Find(source.Shard) is { } found && found.Machine == S3Kind.Machine.Id ? found : null;
}
