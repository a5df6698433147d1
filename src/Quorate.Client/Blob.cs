using System.Diagnostics.CodeAnalysis;
using System.Text.Unicode;
using Google.Protobuf;

namespace Quorate.Client;

/// <summary>An immutable key or value of arbitrary bytes. Strings are converted to and from UTF-8.</summary>
[SuppressMessage("Usage", "CA2225", Justification = "FromMemory, Memory and ToString are the named forms.")]
public readonly struct Blob : IEquatable<Blob>, IComparable<Blob>
{
    private readonly ByteString? _bytes;

    internal Blob(ByteString bytes) => _bytes = bytes;

    /// <summary>The bytes. They are not copied.</summary>
    public ReadOnlyMemory<byte> Memory => Bytes.Memory;

    /// <summary>The length in bytes.</summary>
    public int Length => Bytes.Length;

    internal ByteString Bytes => _bytes ?? ByteString.Empty;

    /// <summary>Wraps bytes without copying them. The caller must not change them afterwards.</summary>
    public static Blob FromMemory(ReadOnlyMemory<byte> bytes) => new(UnsafeByteOperations.UnsafeWrap(bytes));

    /// <summary>Encodes a string as UTF-8.</summary>
    /// <exception cref="ArgumentException">The string is null, or has an unpaired surrogate.</exception>
    public static implicit operator Blob(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        UnicodeText.Check(text);
        return new(ByteString.CopyFromUtf8(text));
    }

    /// <summary>Encodes a string as UTF-8, where a null blob is allowed. Null stays null.</summary>
    /// <exception cref="ArgumentException">The string has an unpaired surrogate.</exception>
    public static implicit operator Blob?(string? text) => text is null ? default(Blob?) : (Blob)text;

    /// <summary>Copies the bytes into a new blob.</summary>
    /// <exception cref="ArgumentNullException">The array is null.</exception>
    public static implicit operator Blob(byte[] bytes)
    {
        ArgumentNullException.ThrowIfNull(bytes);
        return new(ByteString.CopyFrom(bytes));
    }

    /// <summary>Copies the bytes into a new blob, where a null blob is allowed. Null stays null.</summary>
    public static implicit operator Blob?(byte[]? bytes) => bytes is null ? default(Blob?) : (Blob)bytes;

    /// <summary>Returns true if both blobs have the same bytes.</summary>
    public static bool operator ==(Blob left, Blob right) => left.Equals(right);

    /// <summary>Returns true if the blobs have different bytes.</summary>
    public static bool operator !=(Blob left, Blob right) => !left.Equals(right);

    /// <summary>Decodes the bytes as UTF-8. Invalid sequences become U+FFFD.</summary>
    public override string ToString() => Bytes.ToStringUtf8();

    /// <inheritdoc/>
    public bool Equals(Blob other) => Bytes.Equals(other.Bytes);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is Blob other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.GetHashCode();

    /// <summary>Compares in the sort order of the store: byte by byte, unsigned.</summary>
    public int CompareTo(Blob other) => Bytes.Span.SequenceCompareTo(other.Bytes.Span);

    /// <summary>Decodes the bytes as UTF-8, and refuses to lose any.</summary>
    internal string ToText() => Utf8.IsValid(Bytes.Span)
        ? ToString()
        : throw new InvalidOperationException("The value is not UTF-8 text. Read it as a Blob.");

    /// <summary>Returns a blob that no later change of a wrapped array reaches.</summary>
    internal Blob Copy() => new(ByteString.CopyFrom(Bytes.Span));

    internal bool StartsWith(Blob prefix) => Bytes.Span.StartsWith(prefix.Bytes.Span);
}
