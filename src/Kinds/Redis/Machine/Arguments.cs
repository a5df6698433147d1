using System.Runtime.CompilerServices;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>A command's name and arguments, one after the other in one buffer. Used again and again.</summary>
public sealed class Arguments
{
    private const int MaxKeptParts = 8192;

    private ReadOnlyMemory<byte> _bytes;
    private (int Start, int Length)[] _parts = new (int, int)[8];

    /// <summary>How many there are, with the name.</summary>
    public int Count { get; private set; }

    /// <summary>One of them; the name is the first.</summary>
    public ReadOnlySpan<byte> this[int index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(index, Count);
            return _bytes.Span.Slice(_parts[index].Start, _parts[index].Length);
        }
    }

    /// <summary>The same, to be kept as long as the buffer.</summary>
    public ReadOnlyMemory<byte> Memory(int index)
    {
        (int start, int length) = index < Count ? _parts[index] : throw new ArgumentOutOfRangeException(nameof(index));
        return _bytes.Slice(start, length);
    }

    /// <summary>Bytes of all of them together.</summary>
    public long Length
    {
        get
        {
            long length = 0;
            foreach ((_, int size) in _parts.AsSpan(0, Count)) { length += size; }
            return length;
        }
    }

    /// <summary>True if one of the words behind the first key is this one, in whatever case.</summary>
    public bool Has(ReadOnlySpan<byte> word)
    {
        for (int i = 2; i < Count; i++)
        {
            if (System.Text.Ascii.EqualsIgnoreCase(this[i], word)) { return true; }
        }

        return false;
    }

    /// <summary>Begins anew, over other bytes.</summary>
    public void Clear(ReadOnlyMemory<byte> bytes)
    {
        _bytes = bytes;
        if (_parts.Length > MaxKeptParts) { _parts = new (int, int)[8]; }
        Count = 0;
    }

    /// <summary>Goes on with the same bytes at another place.</summary>
    public void Rebase(ReadOnlyMemory<byte> bytes) => _bytes = bytes;

    /// <summary>Adds a part of the buffer.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(int start, int length)
    {
        if (Count == _parts.Length) { Array.Resize(ref _parts, Count * 2); }
        _parts[Count++] = (start, length);
    }

    /// <summary>Removes the first ones.</summary>
    public void Skip(int count)
    {
        Array.Copy(_parts, count, _parts, 0, Count - count);
        Count -= count;
    }

    /// <summary>Takes copies of all of them. For those that are rare.</summary>
    public void Set(params ReadOnlySpan<byte[]> arguments)
    {
        var copy = new List<byte>();
        Count = 0;
        foreach (byte[] argument in arguments)
        {
            Add(copy.Count, argument.Length);
            copy.AddRange(argument);
        }

        _bytes = copy.ToArray();
    }

    /// <summary>Takes the name of another command and one of its arguments, without a copy.</summary>
    public void SetPair(Arguments command, int index)
    {
        (_bytes, _parts[0], Count) = (command._bytes, command._parts[0], 1);
        Add(command._parts[index].Start, command._parts[index].Length);
    }

    /// <summary>Writes them as a part of a command for the log.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt((ulong)Count);
        ReadOnlySpan<byte> bytes = _bytes.Span;
        foreach ((int start, int length) in _parts.AsSpan(0, Count)) { to.Bytes(bytes.Slice(start, length)); }
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    /// <param name="bytes">All that the reader reads.</param>
    /// <param name="reader">Stands at it, and then behind it.</param>
    /// <returns>False if it is malformed.</returns>
    public bool TryRead(ReadOnlyMemory<byte> bytes, ref ByteReader reader)
    {
        Clear(bytes);
        int count = reader.ReadCount(reader.Remaining);
        for (int i = 0; i < count; i++)
        {
            int length = reader.ReadCount(reader.Remaining);
            Add(reader.Offset, length);
            reader.Raw(length);
        }

        return !reader.Failed && count > 0;
    }

    /// <summary>A buffer of its own with the same content.</summary>
    public Arguments Clone()
    {
        int length = 0;
        for (int i = 0; i < Count; i++) { length += _parts[i].Length; }
        byte[] bytes = ByteArrays.Allocate(length);
        var clone = new Arguments { _parts = new (int, int)[Math.Max(1, Count)] };
        clone.Clear(bytes);
        int at = 0;
        foreach ((int start, int size) in _parts.AsSpan(0, Count))
        {
            _bytes.Span.Slice(start, size).CopyTo(bytes.AsSpan(at));
            clone.Add(at, size);
            at += size;
        }

        return clone;
    }
}
