namespace Quorate.Core;

/// <summary>A store without records.</summary>
public class EmptyStore : IStoreReader
{
    /// <summary>Lets an empty view derive from this class.</summary>
    protected EmptyStore()
    {
    }

    /// <summary>The shared instance.</summary>
    public static EmptyStore Instance { get; } = new();

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        value = default;
        return false;
    }

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        key = default;
        value = default;
        return false;
    }

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => new Cursor();

    private sealed class Cursor : ICursor
    {
        public bool IsValid => false;

        public ReadOnlySpan<byte> Key => default;

        public ReadOnlySpan<byte> Value => default;

        public bool SeekFirst() => false;

        public bool SeekLast() => false;

        public bool Seek(ReadOnlySpan<byte> key) => false;

        public bool SeekBefore(ReadOnlySpan<byte> key) => false;

        public bool Next() => false;

        public bool Previous() => false;

        public void Dispose()
        {
        }
    }
}
