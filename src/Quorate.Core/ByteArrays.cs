namespace Quorate.Core;

/// <summary>
/// Allocates byte arrays that may be large. If an allocation fails with <see cref="OutOfMemoryException"/>, it forces a
/// garbage collection and retries.
/// </summary>
public static class ByteArrays
{
    // One retry is not enough, because another thread may allocate the freed memory first.
    private const int MaxAttempts = 3;

    /// <summary>Returns a zeroed array.</summary>
    public static byte[] Allocate(int length) => Allocate(length, static count => new byte[count]);

    /// <summary>Returns an uninitialized array.</summary>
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
                // The garbage collector retains free regions for later allocations. These regions count against the
                // heap limit, although each can hold only arrays of certain sizes. Only an aggressive collection
                // releases all free regions.
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            }
        }
    }
}
