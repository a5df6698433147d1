namespace Quorate.Storage.Wal;

/// <summary>
/// The result of scanning one write-ahead log segment during recovery: the segment's prefix of valid batches, and any
/// valid headers after that prefix. Each header records how far the log was synced when the header was written, which
/// lets recovery distinguish a torn write from corruption.
/// </summary>
internal sealed class SegmentScan
{
    private SegmentScan(ulong sequence, string path, long length)
    {
        Sequence = sequence;
        Path = path;
        Length = length;
    }

    public ulong Sequence { get; }

    public string Path { get; }

    public long Length { get; }

    /// <summary>The header of the first batch, or null if that batch is invalid.</summary>
    public BatchHeader? FirstHeader { get; private set; }

    /// <summary>Header of the last batch before <see cref="End"/>.</summary>
    public BatchHeader LastHeader { get; private set; }

    /// <summary>The end of the prefix of valid batches.</summary>
    public uint End { get; private set; }

    /// <summary>Why no valid batch begins at <see cref="End"/>.</summary>
    public string Defect { get; private set; } = "";

    /// <summary>
    /// The highest synced position in any header of this file, including those after <see cref="End"/>. A header counts
    /// even if its records are damaged, because it has its own checksum.
    /// </summary>
    public WalPosition MaxSynced { get; private set; }

    /// <summary>
    /// The end of the last batch after <see cref="End"/> that has a valid header. If there is no such batch, the value
    /// equals <see cref="End"/>.
    /// </summary>
    public long TornWriteEnd { get; private set; }

    public WalPosition EndPosition => new(Sequence, End);

    public static SegmentScan Run(SegmentReader reader, ulong sequence, string path, ulong? logId)
    {
        var scan = new SegmentScan(sequence, path, reader.Length);
        scan.ScanValidPrefix(reader, logId);
        scan.ScanRemainingHeaders(reader, logId);
        return scan;
    }

    private void ScanValidPrefix(SegmentReader reader, ulong? logId)
    {
        long offset = 0;
        while (true)
        {
            string? defect = reader.ReadBatch(offset, logId, out BatchHeader header, out _);
            if (defect is not null)
            {
                Defect = defect;
                break;
            }

            FirstHeader ??= header;
            LastHeader = header;
            MaxSynced = WalPosition.Max(MaxSynced, header.Synced);
            offset = Math.Min(header.End, reader.Length);
        }

        End = (uint)offset;
        TornWriteEnd = offset;
    }

    private void ScanRemainingHeaders(SegmentReader reader, ulong? logId)
    {
        for (long offset = End; offset + BatchHeader.Bytes <= reader.Length; offset += BatchHeader.SectorBytes)
        {
            if (reader.TryReadHeader(offset, logId, out BatchHeader header))
            {
                MaxSynced = WalPosition.Max(MaxSynced, header.Synced);
                TornWriteEnd = Math.Max(TornWriteEnd, Math.Min(header.End, reader.Length));
            }
        }
    }
}
