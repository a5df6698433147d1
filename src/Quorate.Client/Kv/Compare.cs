using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>The operator of a comparison.</summary>
public enum Relation
{
    /// <summary>The stored value equals the given value.</summary>
    Equal = 0,

    /// <summary>The stored value is greater than the given value.</summary>
    Greater = 1,

    /// <summary>The stored value is less than the given value.</summary>
    Less = 2,

    /// <summary>The stored value differs from the given value.</summary>
    NotEqual = 3,
}

/// <summary>
/// A condition of a transaction, evaluated against the state before the transaction. For a range, every key must
/// satisfy it.
/// </summary>
/// <remarks>
/// For a missing key, the version, the revisions and the lease are 0, and every comparison of the value fails.
/// </remarks>
public sealed class Compare
{
    private Compare(Proto.Compare.Types.CompareTarget target, KeyRange keys, Relation relation)
    {
        Message = new Proto.Compare
        {
            Target = target,
            Key = keys.Start.Bytes,
            RangeEnd = keys.End.Bytes,
            Result = (Proto.Compare.Types.CompareResult)relation,
        };
    }

    internal Proto.Compare Message { get; }

    /// <summary>Succeeds if the key exists.</summary>
    public static Compare Exists(Blob key) => CreateRevision(key, Relation.Greater, 0);

    /// <summary>Succeeds if the key does not exist.</summary>
    public static Compare Missing(Blob key) => CreateRevision(key, Relation.Equal, 0);

    /// <summary>Compares the value, byte by byte.</summary>
    public static Compare Value(KeyRange keys, Relation relation, Blob value) =>
        new(Proto.Compare.Types.CompareTarget.Value, keys, relation) { Message = { Value = value.Bytes } };

    /// <summary>Compares the version, which counts the changes of the key since its creation.</summary>
    public static Compare Version(KeyRange keys, Relation relation, long version) =>
        new(Proto.Compare.Types.CompareTarget.Version, keys, relation) { Message = { Version = version } };

    /// <summary>Compares the revision at which the key was created.</summary>
    public static Compare CreateRevision(KeyRange keys, Relation relation, long revision) =>
        new(Proto.Compare.Types.CompareTarget.Create, keys, relation) { Message = { CreateRevision = revision } };

    /// <summary>Compares the revision at which the key was last modified.</summary>
    public static Compare ModRevision(KeyRange keys, Relation relation, long revision) =>
        new(Proto.Compare.Types.CompareTarget.Mod, keys, relation) { Message = { ModRevision = revision } };

    /// <summary>Compares the id of the lease that the key is attached to.</summary>
    public static Compare Lease(KeyRange keys, Relation relation, long leaseId) =>
        new(Proto.Compare.Types.CompareTarget.Lease, keys, relation) { Message = { Lease = leaseId } };
}
