using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>How far the rows of a keyspace that was created with one shard have moved to their slots.</summary>
/// <param name="Database">The keys of the databases with lower numbers have moved.</param>
/// <param name="Hash">So have the keys of that database with lower hashes.</param>
/// <param name="Percent">See <see cref="ISplitMachine.ConvertedPercent"/>.</param>
/// <param name="HasMisplaced">True if a collection may lie in another slot than its key.</param>
/// <param name="Source">The collection that is being copied, or 0.</param>
/// <param name="Target">Its copy.</param>
/// <param name="Deadline">The shard's clock at which the copy is discarded, unless another step comes first.</param>
internal sealed record ConversionState(
    uint Database = 0, ulong Hash = 0, int Percent = 0, bool HasMisplaced = false, ulong Source = 0, ulong Target = 0,
    long Deadline = 0)
{
    /// <summary>The value of <see cref="Database"/> once all keys have moved.</summary>
    public const uint AllDatabases = uint.MaxValue;

    /// <summary>True if a key was renamed after the host's last step, so that the machine must move its rows.</summary>
    public bool HasLateWork => Percent == 100 && HasMisplaced;

    /// <summary>The shard's clock at which <see cref="SlotMover.ApplyTimer"/> has work; null if it has none.</summary>
    public long? Due => HasLateWork ? 0 : Source != 0 ? Deadline : null;

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    public static ConversionState Read(ref ByteReader from) =>
        new(from.U32(), from.VarUInt(), from.ReadCount(100), from.Bool(), from.VarUInt(), from.VarUInt(),
            from.VarInt());

    /// <summary>True if a key's record belongs in its own slot, and no longer in slot 0.</summary>
    public bool HasMoved(uint database, ulong hash) => database < Database || (database == Database && hash < Hash);

    /// <summary>Writes it as a part of the <see cref="StateHead"/>.</summary>
    public void Write(ByteWriter to)
    {
        to.U32(Database);
        to.VarUInt(Hash);
        to.VarUInt((ulong)Percent);
        to.Bool(HasMisplaced);
        to.VarUInt(Source);
        to.VarUInt(Target);
        to.VarInt(Deadline);
    }
}
