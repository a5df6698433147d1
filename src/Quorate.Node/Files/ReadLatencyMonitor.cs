using System.Diagnostics;

namespace Quorate.Node.Files;

/*
 * Estimates whether small reads wait for the disk or hit the page cache. Prefetching and batching reads pay off only if
 * they wait. A prefetched read no longer waits, so twenty times a second one read is not prefetched, and serves as a
 * probe.
 */
internal sealed class ReadLatencyMonitor
{
    private const int RatioScale = 1024;
    private const int HighWaitRatio = RatioScale / 4;
    private const int LowWaitRatio = RatioScale / 8;
    private const int Smoothing = 64;
    // Probes are infrequent, so each probe gets a high weight: half a second of probes must suffice to detect a change.
    private const int ProbeSmoothing = 8;

    private static readonly long ProbeInterval = Stopwatch.Frequency / 20;

    // A read that takes longer than 20 us counts as having waited for the disk. A read from the page cache takes about
    // 3 us. A read from the disk takes 40 us on a virtual machine, and 10 us on the fastest disks, where waiting
    // matters little.
    private static readonly long WaitThreshold = Stopwatch.Frequency / 50_000;

    // These fields are only estimates, so lost updates from concurrent threads are harmless.
    private volatile bool _readsOftenWait;
    private int _waitRatio; // The moving average of the fraction of sampled reads that waited, from 0 to RatioScale.
    private long _nextProbe;
    private long _probeOffset = -1;

    public bool ReadsOftenWait => _readsOftenWait;

    /// <summary>Returns true if a read may be prefetched, and false if the read is chosen as a probe.</summary>
    /// <param name="offset">
    /// The read's offset in its file. The offset is used to recognize the probe later; a collision with another read is
    /// harmless.
    /// </param>
    /// <param name="now">A <see cref="Stopwatch"/> timestamp.</param>
    public bool MayPrefetch(long offset, long now)
    {
        if (now < _nextProbe) { return true; }
        _nextProbe = now + ProbeInterval;
        _probeOffset = offset;
        return false;
    }

    /// <summary>Records the duration of a read, in <see cref="Stopwatch"/> ticks.</summary>
    public void RecordRead(long offset, long elapsed)
    {
        bool isPrefetching = _readsOftenWait;
        if (isPrefetching && offset != _probeOffset) { return; }
        int waitRatio = _waitRatio;
        waitRatio += ((elapsed > WaitThreshold ? RatioScale : 0) - waitRatio) / (isPrefetching
            ? ProbeSmoothing
            : Smoothing);
        _waitRatio = waitRatio;
        if (waitRatio >= HighWaitRatio) { _readsOftenWait = true; }
        else if (waitRatio <= LowWaitRatio) { _readsOftenWait = false; }
    }
}
