namespace Quorate.Fixtures;

// What code allocates by itself. The runtime allocates on the same thread when it compiles something anew, whenever it comes to that, so the least
// of some runs counts.
internal static class Allocated
{
    private const int Runs = 5;

    public static long By(Action run)
    {
        long least = long.MaxValue;
        for (int i = 0; i < Runs; i++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            run();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
