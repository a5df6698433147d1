using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Machine.Index;

/// <summary>The counters of the index.</summary>
/// <param name="Sequence">The last number that was given to a bucket, version, upload or inline body.</param>
/// <param name="Epoch">The epoch for the ids of new bodies.</param>
/// <param name="EpochSince">When the epoch began, by the shard's clock.</param>
/// <param name="Buckets">The number of buckets.</param>
/// <param name="Keys">The number of access keys.</param>
/// <param name="KeyRevision">Counts the changes of access keys.</param>
public readonly record struct IndexHead(
    long Sequence, uint Epoch, long EpochSince, long Buckets, long Keys, long KeyRevision)
{
    /// <summary>Reads the counters of a view.</summary>
    public static IndexHead Read(IStoreReader view) =>
        view.TryGet(IndexRows.Head, out ReadOnlySpan<byte> value) ? Fields.Whole(value, ReadFields) : default;

    /// <summary>True if no command can add the body any more. Once true, this stays true.</summary>
    public bool IsTooOld(BodyId id) => DeletionRules.IsTooOld(id.Epoch, Epoch);

    internal static IndexHead ReadFields(ref ByteReader from) =>
        new(from.Number(), from.U32(), from.Number(), from.VarInt32(), from.VarInt32(), from.Number());

    internal void Write(ByteWriter to)
    {
        to.Number(Sequence);
        to.U32(Epoch);
        to.Number(EpochSince);
        to.VarInt(Buckets);
        to.VarInt(Keys);
        to.Number(KeyRevision);
    }
}
