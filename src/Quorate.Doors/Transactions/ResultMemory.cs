using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Keeps the results of one transaction within the memory budget. A participant refuses to prepare a part with large
/// results, and reports their size. The driver then waits for the memory while it holds no lock, and tries again.
/// </summary>
/// <param name="share">Holds the memory until its owner has sent the results.</param>
/// <param name="stop">Cancels a wait.</param>
internal sealed class ResultMemory(MemoryShare share, CancellationToken stop)
{
    private const int FreeBytes = 256 * 1024; // For all parts together.
    private const int BusyBytes = 32 * 1024; // The same while many requests run. These are taken from the budget.
    private const int Copies = 6; // In the stored part, in the vote, decoded, and in the door's buffers.

    private int _firstBytes = FreeBytes;
    private int _partBytes;
    private long _withoutParts;

    /// <summary>Waits for the memory of the first attempt, unless only a few requests run.</summary>
    public ValueTask BeginAsync()
    {
        if (share.Bytes >= FreeBytes || share.Client.TryBeginUnreserved()) { return default; }
        _firstBytes = BusyBytes;
        return share.GrowAsync(Copies * BusyBytes, stop);
    }

    /// <summary>Notes that the transaction has ended.</summary>
    public void End() => share.Client.EndUnreserved();

    /// <summary>The <see cref="TransactionCommand.Prepare.ResultLimit"/> of the next attempt.</summary>
    public int LimitOfEach(int parts) => Math.Max(_partBytes, _firstBytes / parts);

    /// <summary>Takes memory for the coordinator's reply, which cannot wait because its part has run.</summary>
    public bool AdmitsReply(int bytes) => share.TryOverdraw((long)Copies * bytes);

    /// <summary>Takes memory for parts that a planner has computed, which contain their results.</summary>
    public bool TryHoldParts(long bytes)
    {
        _withoutParts = share.Bytes;
        return bytes <= BusyBytes || share.TryOverdraw(_withoutParts + (Copies * bytes));
    }

    /// <summary>Returns that memory, so that the next plan can use it.</summary>
    public void ReleaseParts() => share.Shrink(_withoutParts);

    /// <summary>Waits for the memory that an attempt has lacked.</summary>
    /// <returns>Null, or the refusal of a transaction whose results are too large.</returns>
    public async ValueTask<TransactionOutcome?> ReserveAsync(TransactionOutcome lacking)
    {
        int[] sizes =
        [
            .. lacking.Results.Select(static one =>
                new ByteReader(one.Bytes.Span).ReadCount(TransactionLimits.MaxResultBytes)),
        ];
        long total = sizes.Sum(static size => (long)size);
        if (total > TransactionLimits.MaxResultBytes)
        {
            byte[] reason = Encoding.UTF8.GetBytes(
                $"The results exceed {TransactionLimits.MaxResultBytes >> 20} MiB. Read less in one transaction.");
            return new(TransactionStatus.Invalid, [lacking.Results[0] with { Bytes = reason }]);
        }

        _partBytes = sizes.Max() / 4 * 5; // The values may grow meanwhile.
        long bytes = Copies * (total + _partBytes);
        if (share.TryGrowAhead(bytes)) { return null; }
        share.Shrink(0); // Transactions that wait for more while they hold some would wait for each other.
        await share.GrowAsync(bytes, stop).ConfigureAwait(false);
        return null;
    }
}
