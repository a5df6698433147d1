using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Holds the chunks that a command changes until it writes them all at once. A command can therefore be refused at any
/// point before that, and each row is written only once.
/// </summary>
internal sealed class ChunkBuffer
{
    private const int ChunkBytes = StringValue.ChunkBytes;
    private const int MaxChunks = (StringCommands.MostBytes / ChunkBytes) + 1; // A range need not be aligned.
    private const string TooMuch =
        "ERR a command can write at most 16 MiB of a string, counted in chunks of 1 KiB: use several smaller commands";

    private readonly SortedDictionary<int, byte[]> _chunks = [];
    private int _added;

    /// <summary>Begins with the chunks of a whole string. They do not count against the limit.</summary>
    public ChunkBuffer(ReadOnlySpan<byte> whole = default)
    {
        for (int offset = 0; offset < whole.Length; offset += ChunkBytes)
        {
            ReadOnlySpan<byte> bytes = whole.Slice(offset, Math.Min(ChunkBytes, whole.Length - offset));
            if (!bytes.ContainsAnyExcept((byte)0)) { continue; }
            bytes.CopyTo(_chunks[offset / ChunkBytes] = new byte[ChunkBytes]);
        }
    }

    /// <summary>Returns a chunk, or null if the buffer does not hold it.</summary>
    public byte[]? Find(int index) => _chunks.GetValueOrDefault(index);

    /// <summary>Adds a chunk, by default one of zeros, and returns it.</summary>
    /// <exception cref="CommandLimitException">The buffer is full.</exception>
    public byte[] Add(int index, byte[]? chunk = null) => ++_added > MaxChunks
        ? throw new CommandLimitException(TooMuch)
        : _chunks[index] = chunk ?? new byte[ChunkBytes];

    /// <summary>Returns the chunks as one string of a given length.</summary>
    public byte[] ToArray(int length)
    {
        byte[] whole = ByteArrays.Allocate(length);
        foreach ((int index, byte[] chunk) in _chunks)
        {
            Within(length, index, chunk).CopyTo(whole.AsSpan(index * ChunkBytes));
        }

        return whole;
    }

    /// <summary>Writes the chunks, and saves the key as a chunked string of a given length.</summary>
    /// <param name="data">The dataset of the key.</param>
    /// <param name="entry">The key. It keeps the other chunks if its head names rows already.</param>
    /// <param name="length">The length of the string.</param>
    public void Save(Dataset data, Entry entry, int length)
    {
        bool isNew = entry.Head.Rows == 0;
        if (isNew)
        {
            entry.Head.Rows = data.Head.TakeRows(entry.Slot);
            data.IsHeadChanged = true;
        }

        var row = new ByteWriter(32);
        foreach ((int index, byte[] chunk) in _chunks)
        {
            ReadOnlySpan<byte> key = StringValue.Row(row, entry.Head.Rows, index);
            ReadOnlySpan<byte> bytes = Within(length, index, chunk);
            bytes = bytes[..(bytes.LastIndexOfAnyExcept((byte)0) + 1)];
            data.Cost += Math.Max(Dataset.CostOfLook, bytes.Length);
            if (!bytes.IsEmpty) { data.Writer.Put(key, bytes); }
            else if (!isNew && data.Store.TryGet(key, out _)) { data.Writer.Delete(key); }
        }

        (entry.Head.Type, entry.Head.Count) = (KeyType.String, length);
        data.Save(entry, default);
    }

    private static ReadOnlySpan<byte> Within(int length, int index, byte[] chunk) =>
        chunk.AsSpan(0, Math.Min(ChunkBytes, length - (index * ChunkBytes)));
}
