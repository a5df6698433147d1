using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>What an <see cref="Effect"/> does. The numbers are stored.</summary>
internal enum EffectKind : byte
{
    /// <summary>Nothing, because a later effect writes the same row. It is never stored.</summary>
    Canceled = 0,

    /// <summary>Sets the record of a key to the value, or deletes the record if the value is empty.</summary>
    Record = 1,

    /// <summary>Puts a row of a collection.</summary>
    Put = 2,

    /// <summary>Deletes a row of a collection.</summary>
    Delete = 3,

    /// <summary>Deletes the rows of a collection from the key to before the value.</summary>
    DeleteRange = 4,

    /// <summary>Deletes all rows of the collection with the number.</summary>
    Drop = 5,

    /// <summary>Reports a keyspace event. The number is its class, and the value its name.</summary>
    Event = 6,

    /// <summary>Sets the <see cref="CommandBatch.Origin"/> of the next events to the number.</summary>
    Origin = 7,

    /// <summary>Publishes the value in the channel with the key. The number is 1 for a shard channel.</summary>
    Publish = 8,

    /// <summary>Runs a command that concerns every shard. The value has its words.</summary>
    Command = 9,

    /// <summary>Runs a piece of a <see cref="BulkWrite"/>. The value has its words.</summary>
    Piece = 10,

    /// <summary>Keeps the <see cref="StagedRows"/> with the number for the key. The value is their proof.</summary>
    Adopt = 11,
}

/// <summary>One change that a <see cref="Draft"/> has computed for a shard.</summary>
/// <param name="kind">What it does.</param>
internal sealed class Effect(EffectKind kind)
{
    /// <summary>A bit in the number of an event, which says that the draft has published its events.</summary>
    public const ulong PublishedEvent = 1 << 30;

    private const int Overhead = 10;

    /// <summary>What it does.</summary>
    public EffectKind Kind { get; private set; } = kind;

    /// <summary>The database of a record, an event or a command.</summary>
    public int Database { get; init; }

    /// <summary>See <see cref="EffectKind"/>.</summary>
    public ulong Number { get; init; }

    /// <summary>The position of its key among the part's keys, from 1; or 0 if the key is stored with it.</summary>
    public int KeyNumber { get; init; }

    /// <summary>A client's key, a row or a channel.</summary>
    public ReadOnlyMemory<byte> Key { get; set; }

    /// <summary>See <see cref="EffectKind"/>.</summary>
    public ReadOnlyMemory<byte> Value { get; set; }

    /// <summary>About the size of its encoding.</summary>
    public int Length => Kind == EffectKind.Canceled ? 0 : (KeyNumber == 0 ? Key.Length : 0) + Value.Length + Overhead;

    /// <summary>Reads an effect. Returns null if it is malformed.</summary>
    public static Effect? Read(ReadOnlyMemory<byte> bytes, List<PartKey> keys, ref ByteReader reader)
    {
        var effect = new Effect((EffectKind)reader.U8())
        {
            Database = reader.U8(),
            Number = reader.VarUInt(),
            KeyNumber = reader.ReadCount(keys.Count),
        };
        effect.Key = effect.KeyNumber == 0 ? Slice(bytes, ref reader) : keys[effect.KeyNumber - 1].Name;
        effect.Value = Slice(bytes, ref reader);
        return !reader.Failed && effect.Database < StateHead.Databases && effect.IsWellFormed() ? effect : null;
    }

    /// <summary>Reads bytes with their length, without copying them.</summary>
    public static ReadOnlyMemory<byte> Slice(ReadOnlyMemory<byte> bytes, ref ByteReader reader)
    {
        int length = reader.Bytes().Length;
        return bytes.Slice(reader.Offset - length, length);
    }

    /// <summary>Makes it do nothing.</summary>
    public void Cancel() => (Kind, Key, Value) = (EffectKind.Canceled, default, default);

    /// <summary>Encodes it.</summary>
    public void Write(ByteWriter to)
    {
        if (Kind == EffectKind.Canceled) { return; }
        to.U8((byte)Kind);
        to.U8((byte)Database);
        to.VarUInt(Number);
        to.VarUInt((ulong)KeyNumber);
        if (KeyNumber == 0) { to.Bytes(Key.Span); }
        to.Bytes(Value.Span);
    }

    /// <summary>The words of a command or a piece; null if they are malformed.</summary>
    public Arguments? Words()
    {
        var words = new Arguments();
        var reader = new ByteReader(Value.Span);
        return words.TryRead(Value, ref reader) ? words : null;
    }

    private bool IsWellFormed() => Kind switch
    {
        EffectKind.Record => Value.IsEmpty || KeyHead.TryRead(Value.Span, out _, out _),
        EffectKind.Put or EffectKind.Delete => StoreRows.RowsIn(Key.Span) is not null,
        EffectKind.DeleteRange => StoreRows.RowsIn(Key.Span) is { } rows && StoreRows.RowsIn(Value.Span) == rows,
        EffectKind.Drop or EffectKind.Adopt => StateHead.SlotOfRows(Number) < SlotRange.Count,
        EffectKind.Event => Number <= int.MaxValue,
        EffectKind.Origin or EffectKind.Publish => true,
        EffectKind.Command => Words() is { } words && CommandTable.Resolve(words) is { } spec
            && Draft.ChangesEveryShard(spec),
        EffectKind.Piece => Words() is { } words && BulkWrite.WordsPerKey(words) > 0,
        _ => false,
    };
}
