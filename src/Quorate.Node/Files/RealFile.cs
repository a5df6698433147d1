using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

// An open file in the data directory. Small reads are timed, to detect whether they wait for the disk. A write that
// fails because the disk is full deletes the ballast file (ReserveFile), if there is one, and retries.
internal class RealFile(string path, SafeFileHandle handle, ReadLatencyMonitor latency, ReserveFile? reserve = null)
    : IFile
{
    public const int WritebackBytes = 512 * 1024;

    private const long PageBytes = 4096;
    private const int MaxSampledReadBytes = 64 * 1024;
    private const int ReadAheadBytes = 128 * 1024; // By default, Linux may limit each prefetch call to this size.

    public string Path { get; } = path;

    public SyncMode Durability { get; init; }

    public long Length
    {
        get
        {
            SafeFileHandle readHandle = BeginRead();
            try { return RandomAccess.GetLength(readHandle); }
            catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "read", Path); }
            finally { EndRead(); }
        }
    }

    protected virtual bool StartsWriteback => Platform.HasRangeSync && Durability != SyncMode.None;

    public int Read(long offset, Span<byte> buffer)
    {
        Loop.JobWatch.RecordProgress();

        // The read will probably block, so a thread that serves clients first hands its pending work to other threads.
        if (latency.ReadsOftenWait) { DoorThread.BeforeBlocking(); }
        long startTimestamp = Stopwatch.GetTimestamp();
        SafeFileHandle readHandle = BeginRead();
        try
        {
            int total = 0;
            while (total < buffer.Length)
            {
                int count = RandomAccess.Read(readHandle, buffer[total..], offset + total);
                if (count == 0) { break; }
                total += count;
            }

            // Compactions read sequentially, which the kernel prefetches, so their reads are not sampled.
            if (buffer.Length <= MaxSampledReadBytes && Loop.JobRateLimiter.Current is null) { latency.RecordRead(offset, Stopwatch.GetTimestamp() - startTimestamp); }
            return total;
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "read", Path); }
        finally { EndRead(); }
    }

    // Sends bytes from the page cache to a socket with sendfile, and returns the number of bytes that the socket
    // accepted. Returns 0 on any error.
    public int SendTo(SafeHandle socket, long offset, int count)
    {
        SafeFileHandle readHandle = BeginRead();
        try { return (int)Math.Max(0L, Libc.SendFile(socket, readHandle, ref offset, count)); }
        finally { EndRead(); }
    }

    public void DropPageCache(long offset, long length)
    {
        if (!Platform.HasFileAdvice) { return; }

        // The kernel drops only whole, clean pages. The call is only a hint, so a failure is ignored.
        long from = offset & ~(PageBytes - 1);
        Advise(from, ((offset + length + PageBytes - 1) & ~(PageBytes - 1)) - from, Libc.DoNotNeed);
    }

    public void Prefetch(long offset, long length)
    {
        if (!Platform.HasFileAdvice) { return; }
        if (latency.MayPrefetch(offset, Stopwatch.GetTimestamp())) { Advise(offset, length, Libc.WillNeed); }
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        Loop.JobRateLimiter.Current?.Acquire(bytes.Length);
        Loop.JobWatch.RecordProgress();

        // RandomAccess.Write continues after a short write, and reports its errors.
        int? releaseCount = reserve?.ReleaseCount;
        try { RandomAccess.Write(handle, bytes, offset); }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            DiskException error = DiskExceptions.FromException(e, "write", Path);
            if (reserve?.TryRelease(error, releaseCount) != true) { throw error; }
            Write(offset, bytes);
            return;
        }

        // Start the writeback early. If a whole SST file reached the disk in one burst, it would stall the log's fsyncs
        // for tens of milliseconds. This call does not wait for the writeback, so it does not consume an error that
        // Sync must report. A failure of the call itself is harmless.
        long end = (offset + bytes.Length) / WritebackBytes * WritebackBytes;
        if (end > offset && StartsWriteback) { _ = Libc.SyncRange(handle, offset: 0, end, Libc.StartWriting); }
    }

    public void SetLength(long length)
    {
        try { RandomAccess.SetLength(handle, length); }
        catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "write", Path); }
    }

    public bool TryAllocate(long length)
    {
        if (!Platform.HasFileAllocation || Libc.Allocate(handle, mode: 0, offset: 0, length) != 0) { return false; }

        // Prefetching the unwritten blocks fills the page cache with single pages, without disk reads. Large writes
        // would otherwise create large folios (multi-page units of the page cache), and each later write would dirty a
        // whole folio. The prefetch takes tens of milliseconds, so it runs on the thread pool.
        bool isRefAdded = false;
        handle.DangerousAddRef(ref isRefAdded);
        ThreadPool.UnsafeQueueUserWorkItem(
            state =>
            {
                using var borrowed = new SafeFileHandle(handle.DangerousGetHandle(), ownsHandle: false);
                for (long position = 0; position < length; position += ReadAheadBytes)
                {
                    _ = Libc.Advise(borrowed, position, ReadAheadBytes, Libc.WillNeed);
                }

                handle.DangerousRelease();
            },
            null);
        return true;
    }

    public virtual void Sync()
    {
        Loop.JobWatch.RecordProgress();
        if (Durability == SyncMode.None) { return; }

        // A failed sync is never retried, not even after EINTR, because Linux may already have marked the pages clean.
        if (Platform.IsWindows) { WindowsFiles.Sync(handle, Path); }
        else if ((Platform.HasDataSync ? Libc.DataSync(handle) : Libc.Flush(handle, Durability)) != 0)
        {
            throw DiskExceptions.FromErrno(Marshal.GetLastPInvokeError(), "sync", Path);
        }
    }

    public virtual void Dispose() => handle.Dispose();

    // Returns the handle to read from, which stays open until EndRead.
    protected virtual SafeFileHandle BeginRead() => handle;

    protected virtual void EndRead()
    {
    }

    private void Advise(long offset, long length, int advice)
    {
        SafeFileHandle readHandle = BeginRead();
        try { _ = Libc.Advise(readHandle, offset, length, advice); }
        finally { EndRead(); }
    }
}
