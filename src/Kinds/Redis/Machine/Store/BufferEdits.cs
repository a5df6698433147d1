using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Changes the contents of a buffer in place. The new bytes must not lie in that buffer.</summary>
internal static class BufferEdits
{
    /// <summary>Replaces all bytes.</summary>
    public static void Set(this ByteWriter buffer, ReadOnlySpan<byte> bytes)
    {
        buffer.Clear();
        buffer.Raw(bytes);
    }

    /// <summary>Replaces the bytes in [begin, end).</summary>
    public static void Splice(this ByteWriter buffer, int begin, int end, ReadOnlySpan<byte> bytes)
    {
        (int rest, int newEnd) = (buffer.Length - end, begin + bytes.Length);
        if (newEnd > end) { buffer.Reserve(newEnd - end); }
        if (newEnd != end) { buffer.Patch(end, rest).CopyTo(buffer.Patch(newEnd, rest)); }
        bytes.CopyTo(buffer.Patch(begin, bytes.Length));
        buffer.Truncate(newEnd + rest);
    }
}
