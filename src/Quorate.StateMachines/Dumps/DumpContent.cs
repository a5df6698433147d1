using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines;

/// <summary>What of a keyspace of one kind is in its dumps, and how a store is filled with it again.</summary>
public abstract class DumpContent
{
    /// <summary>How its records refer to chunks in volumes. Default: null, the records hold all data.</summary>
    public virtual IChunkLayout? Chunks => null;

    /// <summary>Says what a dump of a view will have.</summary>
    /// <param name="view">The state.</param>
    /// <param name="header">Asks for everything, or for the changes since a revision; gets the revisions that it will have.</param>
    /// <returns>A refusal if those changes are given up already, or if the revision does not exist yet.</returns>
    public abstract KvRefusal Describe(IReadView view, ref DumpHeader header);

    /// <summary>The records of such a dump.</summary>
    /// <param name="view">The same state. Kept until the records are disposed of.</param>
    /// <param name="header">As described.</param>
    public IDumpRecords Records(IReadView view, DumpHeader header) => Records(view, header, default, default);

    /// <summary>The records of a full dump within [lower, upper), in key order. An empty bound is none.</summary>
    public abstract IDumpRecords Records(
        IReadView view, DumpHeader header, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper);

    /// <summary>
    /// Writes all state that decides whether a dump has a row, except for <see cref="IDumpRecords.DependentRows"/>.
    /// While these bytes stay the same, a backup assumes that a range without writes has the same records.
    /// </summary>
    public abstract void DescribeFilter(IReadView view, DumpHeader header, ByteWriter state);

    /// <summary>Begins to fill a store.</summary>
    /// <param name="store">Empty.</param>
    /// <param name="last">The revision that it will be at; what is later is passed over.</param>
    /// <remarks>The import reads nothing from the store before <see cref="KeyspaceImport.Finish"/>.</remarks>
    public abstract KeyspaceImport Import(IStoreWriter store, long last);

    /// <summary>
    /// True if a dump of this kind can have the record. For a malformed one it may also throw an exception that
    /// <see cref="MalformedRecord"/> recognizes.
    /// </summary>
    public abstract bool IsWellFormed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>The feature level that a well-formed record needs, if that exceeds the level of its kind.</summary>
    public virtual int LevelOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => FeatureLevel.First;

    /// <summary>
    /// Describes a row whose value is damaged, from its key and from other rows. It gets any key of the store, and
    /// returns null if clients have no name for it.
    /// </summary>
    public virtual LostRow? DescribeLoss(IStoreReader store, byte[] row) => null;

    /// <summary>Returns new values for the rows that count others, in a dump that leaves damaged rows out.</summary>
    public virtual IEnumerable<(byte[] Row, byte[] Value)> Recount(IStoreReader store, Func<byte[], bool> isLeftOut) =>
        [];

    /// <summary>True for a record that an import writes, but that a running shard derives by itself.</summary>
    public virtual bool IsDerived(ReadOnlySpan<byte> key) => false;
}

/// <summary>Records on their way into a dump. One thread at a time, as long as the view lives.</summary>
public interface IDumpRecords : IDisposable
{
    /// <summary>The record's key. Valid until the next move.</summary>
    ReadOnlySpan<byte> Key { get; }

    /// <summary>The record's value. Valid until the next move.</summary>
    ReadOnlySpan<byte> Value { get; }

    /// <inheritdoc cref="ICursor.Head"/>
    ValueHead Head => new(Value);

    /// <inheritdoc cref="ICursor.ValueHash"/>
    ulong ValueHash => RowHash.OfValue(Value);

    /// <summary>Counts the rows so far that were included or left out because of other rows or the clock.</summary>
    long DependentRows => 0;

    /// <summary>Moves to the next record, at first to the first one. False at the end.</summary>
    bool MoveNext();
}

/// <summary>Fills an empty store with a keyspace that comes from elsewhere.</summary>
public abstract class KeyspaceImport
{
    /// <summary>Versions of keys taken so far; of a kind without versions, records.</summary>
    public long Versions { get; protected set; }

    /// <summary>Adds what is in a dump.</summary>
    /// <param name="dump">Just opened.</param>
    /// <param name="withState">True: also what belongs to no revision. Of several dumps, that of the last one counts.</param>
    /// <param name="pause">Called after each record, when nothing is half done.</param>
    /// <exception cref="CorruptFileException">The dump is damaged. The store is of no use then.</exception>
    public abstract void AddDump(DumpReader dump, bool withState, Action pause);

    /// <summary>All is added: makes the store whole.</summary>
    /// <param name="current">The revision that it is at; at least the greatest one that was added.</param>
    /// <param name="compacted">-1: history begins at the first version.</param>
    /// <param name="pause">Called now and then, when nothing is half done.</param>
    public abstract void Finish(long current, long compacted, Action pause);
}
