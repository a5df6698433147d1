namespace Quorate.Core;

/// <summary>Allocates buffers that may be large, and tries again if the runtime refuses one.</summary>
public static class ByteArrays
{
    private const int MaxAttempts = 3; // Another thread may take the released memory first.

    /// <summary>Returns a zeroed array.</summary>
    public static byte[] Allocate(int length) => Allocate(length, static count => new byte[count]);

    /// <summary>Returns an array with arbitrary contents.</summary>
    public static byte[] AllocateUninitialized(int length) =>
        length == 0 ? [] : Allocate(length, static count => GC.AllocateUninitializedArray<byte>(count));

    /// <summary>Returns a longer array that starts with the same bytes.</summary>
    public static byte[] Grow(byte[] bytes, int length)
    {
        byte[] longer = Allocate(length);
        bytes.CopyTo(longer, 0);
        return longer;
    }

    /// <summary>Returns a copy of the bytes.</summary>
    public static byte[] Copy(ReadOnlySpan<byte> bytes)
    {
        byte[] copy = AllocateUninitialized(bytes.Length);
        bytes.CopyTo(copy);
        return copy;
    }

    internal static byte[] Allocate(int length, Func<int, byte[]> allocate)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return allocate(length);
            }
            catch (OutOfMemoryException) when (attempt < MaxAttempts)
            {
                // The collector keeps free regions for later allocations. They count against the heap limit, and each
                // suits only arrays of some sizes. Only an aggressive collection releases them all.
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            }
        }
    }
}
