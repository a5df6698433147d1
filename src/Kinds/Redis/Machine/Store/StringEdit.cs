using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Changes parts of a string, and keeps its expiry. Nothing is written before <see cref="Save"/>. A short string is
/// rewritten whole. A longer one is converted to chunks by its first edit, and later edits write only what they touch.
/// </summary>
internal sealed class StringEdit
{
    /// <summary>The longest string that stays whole when a command changes a part of it.</summary>
    public const int MaxWholeBytes = 16 * 1024;

    private const int ChunkBytes = StringValue.ChunkBytes;

    private readonly Dataset _data;
    private readonly Entry _entry;
    private readonly byte[] _whole = [];
    private readonly ChunkBuffer? _chunks; // Null if the string stays whole.

    /// <summary>Begins an edit.</summary>
    /// <param name="old">The string.</param>
    /// <param name="minLength">The string is extended with zeros to this length.</param>
    public StringEdit(StringValue old, int minLength)
    {
        (_data, _entry, Length) = (old.Data, old.Entry, Math.Max(old.Length, minLength));
        if (old.IsChunked || (Length > MaxWholeBytes && _data.Level >= FeatureLevel.ChunkedStrings))
        {
            _chunks = new ChunkBuffer(old.Body);
            return;
        }

        _whole = ByteArrays.Allocate(Length);
        old.Body.CopyTo(_whole);
    }

    /// <summary>The length of the edited string.</summary>
    public int Length { get; }

    /// <summary>Fills a buffer with the edited bytes from an offset on, and with zeros beyond the end.</summary>
    public void Read(int offset, Span<byte> to)
    {
        to.Clear();
        to = to[..Math.Clamp(Length - offset, 0, to.Length)];
        while (!to.IsEmpty)
        {
            Span<byte> part = to[..Math.Min(to.Length, ChunkBytes - (offset % ChunkBytes))];
            if (_chunks is null) { _whole.AsSpan(offset, part.Length).CopyTo(part); }
            else if (_chunks.Find(offset / ChunkBytes) is not { } chunk) { ReadStored(offset, part); }
            else { chunk.AsSpan(offset % ChunkBytes, part.Length).CopyTo(part); }
            offset += part.Length;
            to = to[part.Length..];
        }
    }

    /// <summary>Overwrites a range.</summary>
    /// <exception cref="CommandLimitException">The edit touches too many chunks.</exception>
    public void Write(int offset, ReadOnlySpan<byte> bytes)
    {
        if (_chunks is null)
        {
            bytes.CopyTo(_whole.AsSpan(offset));
            return;
        }

        while (!bytes.IsEmpty)
        {
            (int index, int at) = Math.DivRem(offset, ChunkBytes);
            int count = Math.Min(bytes.Length, ChunkBytes - at);
            if (_chunks.Find(index) is not { } chunk)
            {
                chunk = _chunks.Add(index);
                if (count < ChunkBytes) { ReadStored(offset - at, chunk); }
            }

            bytes[..count].CopyTo(chunk.AsSpan(at));
            offset += count;
            bytes = bytes[count..];
        }
    }

    /// <summary>Writes the edited string.</summary>
    public void Save()
    {
        _entry.Head.Type = KeyType.String;
        if (_entry.Head.IsDetached) { _entry.Head = _entry.Head with { Rows = 0, Count = 0, HasGrown = false }; }
        if (_chunks is null) { _data.Save(_entry, _whole); }
        else { _chunks.Save(_data, _entry, Length); }
    }

    // A string that is being converted has no chunks yet: the buffer holds all of its chunks that are not zeros.
    private void ReadStored(int offset, Span<byte> to)
    {
        if (_entry.Head.IsChunked) { _entry.AsString().Read(offset, to); }
    }
}
