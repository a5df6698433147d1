using System.IO.Compression;
using K4os.Compression.LZ4.Streams;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using ZstdSharp;

namespace Quorate.Kafka.Machine.Records;

/// <summary>Builds a batch from records that arrive in pieces, and holds only their compressed form.</summary>
internal sealed class RecordPacker : IDisposable
{
    private const int PieceBytes = 64 * 1024;
    private const int SnappyHeaderBytes = 16;

    private readonly MemoryStream _batch = new();
    private readonly ByteWriter _piece = new();
    private readonly BatchHeader _header;
    private Stream? _compressor;

    /// <summary>Begins a batch with the codec of a header.</summary>
    public RecordPacker(in BatchHeader header)
    {
        _header = header;
        _batch.Write(new byte[BatchHeader.Bytes]);
    }

    private bool IsEmpty => _compressor is null && _batch.Length == BatchHeader.Bytes;

    /// <summary>Adds bytes of records.</summary>
    /// <exception cref="InvalidDataException">The batch would be larger than any that can be stored.</exception>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_piece.Length == PieceBytes) { WritePiece(isLast: false); }
            int taken = Math.Min(bytes.Length, PieceBytes - _piece.Length);
            _piece.Raw(bytes[..taken]);
            bytes = bytes[taken..];
        }
    }

    /// <summary>Ends the batch and returns it.</summary>
    /// <param name="count">The number of its records.</param>
    /// <param name="maxTime">The latest timestamp among them.</param>
    public ReadOnlySpan<byte> Finish(int count, long maxTime)
    {
        WritePiece(isLast: true);
        _compressor?.Dispose();
        _compressor = null;
        Span<byte> batch = _batch.GetBuffer().AsSpan(0, (int)_batch.Length);
        BatchHeader.Write(batch, _header with { Count = count, GreatestTime = maxTime });
        return batch;
    }

    /// <summary>Releases the compressor.</summary>
    public void Dispose()
    {
        _compressor?.Dispose();
        _batch.Dispose();
    }

    private void WritePiece(bool isLast)
    {
        if (_header.Codec is CompressionCodec.None or CompressionCodec.Snappy || (isLast && IsEmpty))
        {
            int skipped = _header.Codec == CompressionCodec.Snappy && !IsEmpty ? SnappyHeaderBytes : 0;
            _batch.Write(RecordCodec.Pack(_header.Attributes, _piece.Written).AsSpan(skipped));
        }
        else
        {
            // Java reads only LZ4 frames whose blocks stand alone.
            _compressor ??= _header.Codec switch
            {
                CompressionCodec.Gzip => new GZipStream(_batch, CompressionLevel.Optimal, leaveOpen: true),
                CompressionCodec.Lz4 => LZ4Stream.Encode(
                    _batch, new LZ4EncoderSettings { ChainBlocks = false, BlockSize = PieceBytes }, leaveOpen: true),
                _ => new CompressionStream(_batch, leaveOpen: true),
            };
            _compressor.Write(_piece.Written);
        }

        _piece.Clear();
        if (_batch.Length > TopicSettings.MaxBatchBytes)
        {
            throw new InvalidDataException($"A compacted batch would exceed {TopicSettings.MaxBatchBytes} bytes.");
        }
    }
}
