namespace Quorate.Core;

/// <summary>Allocates buffers whose size a client determines.</summary>
public static class ByteArrays
{
    private const int LargeBytes = 1024 * 1024;

    /// <summary>Returns a zeroed array.</summary>
    public static byte[] Allocate(int length) => length < LargeBytes ? new byte[length] : AllocateLarge(length);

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
        try
        {
            return bytes.ToArray();
        }
        catch (OutOfMemoryException)
        {
            ReleaseFreeRegions();
            return bytes.ToArray();
        }
    }

    private static byte[] AllocateLarge(int length)
    {
        try
        {
            return new byte[length];
        }
        catch (OutOfMemoryException)
        {
            ReleaseFreeRegions();
            return new byte[length];
        }
    }

    // The collector keeps free regions for later allocations. They count against the heap limit, and each suits only
    // arrays of some sizes. Only an aggressive collection releases them all.
    private static void ReleaseFreeRegions() =>
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
}
