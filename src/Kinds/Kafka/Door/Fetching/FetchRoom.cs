using Quorate.Doors.Common;

namespace Quorate.Kafka.Door.Fetching;

/// <summary>
/// Takes the memory for the batches of one fetch, once there are any. If memory is short, the fetch returns fewer
/// batches. It waits only if not even the first one fits.
/// </summary>
/// <param name="call">The fetch.</param>
/// <param name="wantedBytes">The bytes of batches that the client would take.</param>
internal sealed class FetchRoom(KafkaCall call, int wantedBytes)
{
    private const int FieldBytes = 4096; // For the fields around the batches.

    private readonly MemoryShare _share = call.Session.Memory.Replies;

    /// <summary>The bytes of batches that the response may have.</summary>
    public int Bytes { get; private set; }

    /// <summary>The size of a first batch that found no memory, or 0.</summary>
    public int MissingBytes { get; private set; }

    /// <summary>True if the response is smaller than the client would like, so that waiting cannot add to it.</summary>
    public bool IsReduced => Bytes > 0 && Bytes < wantedBytes;

    /// <summary>Takes as much memory as is free. Returns false if that is not enough for the first batch.</summary>
    public bool TryTake(int firstBatchBytes)
    {
        if (MissingBytes > 0) { return false; }
        int needed = Math.Max(firstBatchBytes, 1);
        for (int bytes = Math.Max(wantedBytes, needed); ; bytes = Math.Max(bytes / 2, needed))
        {
            if (_share.TryGrow(ShareFor(bytes, needed)))
            {
                Bytes = Math.Min(bytes, wantedBytes);
                call.Answer.Enlarge(_share, firstBatchBytes + FieldBytes);
                return true;
            }

            if (bytes > needed) { continue; }
            MissingBytes = needed;
            return false;
        }
    }

    /// <summary>Drops what the response has from an offset on, and releases its memory.</summary>
    public void Release(int begin)
    {
        call.Answer.Bytes.Truncate(begin);
        call.Answer.Trim(_share.Client);
        _share.Shrink(0);
        Bytes = 0;
    }

    /// <summary>Waits for the memory for the first batch.</summary>
    public async ValueTask WaitAsync()
    {
        await _share.GrowAsync(ShareFor(MissingBytes, MissingBytes), call.Session.Gone).ConfigureAwait(false);
        MissingBytes = 0;
    }

    // The first batch is allocated exactly. For further ones the buffer doubles.
    private long ShareFor(int bytes, int firstBatchBytes) =>
        bytes + FieldBytes <= _share.Client.SmallBytes ? 0
        : bytes == firstBatchBytes ? bytes + (2 * FieldBytes)
        : 2L * bytes;
}
