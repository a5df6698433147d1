using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;

namespace Quorate.Client;

/// <summary>A single key or a range of keys. A string or a <see cref="Blob"/> converts to a single key.</summary>
[SuppressMessage("Usage", "CA2225", Justification = "Of is the named form.")]
public readonly record struct KeyRange
{
    private static readonly Blob Zero = new byte[1];

    private KeyRange(Blob start, Blob end) => (Start, End) = (start, end);

    /// <summary>The range of all keys.</summary>
    public static KeyRange All { get; } = new(Zero, Zero);

    /// <summary>The first key.</summary>
    public Blob Start { get; }

    /// <summary>
    /// The end of the range, in etcd's encoding. It is empty for a single key, one zero byte for an unbounded range,
    /// and otherwise the first key after the range.
    /// </summary>
    public Blob End { get; }

    /// <summary>True if the range is a single key.</summary>
    public bool IsSingle => End.Length == 0;

    private bool HasNoEnd => End == Zero;

    /// <summary>Returns the range of a single key.</summary>
    public static KeyRange Of(Blob key) => new(key, default);

    /// <summary>Returns the range of all keys with a prefix. An empty prefix gives <see cref="All"/>.</summary>
    public static KeyRange Prefix(Blob prefix)
    {
        ReadOnlySpan<byte> bytes = prefix.Memory.Span;
        int length = bytes.TrimEnd((byte)0xff).Length;
        if (length == 0) { return new(prefix.Length == 0 ? Zero : prefix, Zero); }
        byte[] end = bytes[..length].ToArray();
        end[^1]++;
        return new(prefix, Blob.FromMemory(end));
    }

    /// <summary>Returns the range of all keys that are greater than or equal to a key.</summary>
    public static KeyRange From(Blob key) => new(key.Length == 0 ? Zero : key, Zero);

    /// <summary>Returns the range from a start key (inclusive) to an end key (exclusive).</summary>
    /// <exception cref="ArgumentException">
    /// <paramref name="end"/> is not greater than <paramref name="start"/>.
    /// </exception>
    public static KeyRange Between(Blob start, Blob end)
    {
        if (start.CompareTo(end) >= 0)
        {
            throw new ArgumentException(
                $"the end of the range, '{end}', must be greater than its start, '{start}'", nameof(end));
        }

        return new(start, end);
    }

    /// <summary>Converts a key to the range of that single key.</summary>
    public static implicit operator KeyRange(string key) => Of(key);

    /// <summary>Converts a key to the range of that single key.</summary>
    public static implicit operator KeyRange(Blob key) => Of(key);

    /// <summary>Returns true if the range contains the key.</summary>
    public bool Contains(Blob key) =>
        IsSingle ? key == Start : key.CompareTo(Start) >= 0 && (HasNoEnd || key.CompareTo(End) < 0);

    /// <summary>The part behind one of its keys.</summary>
    internal KeyRange Behind(Blob key) => new(new Blob(ByteString.CopyFrom([.. key.Memory.Span, 0])), End);
}
