using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>Writes a dump of a view, frame by frame, in bounded memory. One thread at a time, as long as the view lives.</summary>
public sealed class DumpWriter : IDisposable
{
    // A frame ends after the record that reaches this.
    private const int FrameBytes = 64 * 1024;

    private readonly IDumpRecords? _records;
    private Stage _stage;
    private ulong _number;
    private ulong _written;
    private long _bytes;

    /// <summary>Begins a dump.</summary>
    /// <param name="view">The state. Kept until this is disposed.</param>
    /// <param name="header">As the kind's <see cref="DumpContent"/> has described it.</param>
    /// <param name="kind">The kind of the keyspace.</param>
    /// <param name="salvage">The damaged rows to pass over. Default: null, damage is an error.</param>
    public DumpWriter(IReadView view, DumpHeader header, MachineKind kind, DumpSalvage? salvage = null)
    {
        Header = header;
        _records = new DumpedRecords(view, header, kind.Dumps, lower: default, upper: default, salvage);
    }

    /// <summary>Begins a dump without records, which stands in for a shard whose data is lost.</summary>
    public DumpWriter(DumpHeader header) => Header = header;

    /// <summary>Begins a dump of records, which this object disposes of.</summary>
    public DumpWriter(DumpHeader header, IDumpRecords records)
    {
        Header = header;
        _records = records;
    }

    private enum Stage
    {
        Header,
        Records,
        End,
        Done,
    }

    /// <summary>What the dump says of itself.</summary>
    public DumpHeader Header { get; }

    /// <summary>The kind's layout, if the dump is to contain the bytes of chunks. Default: null.</summary>
    public IChunkLayout? Embeds { get; init; }

    /// <summary>The chunks that the caller must write or skip, in this order, before the next move.</summary>
    public ImmutableArray<ExternalChunk> DueChunks { get; private set; } = [];

    /// <summary>Appends the next piece of a chunk, and returns the number of its bytes in that piece.</summary>
    public int WriteChunk(ByteWriter output, ReadOnlySpan<byte> rest)
    {
        int count = Math.Min(rest.Length, ExternalChunk.PieceBytes);
        int start = DumpFrame.Begin(output, DumpFrame.ChunkKind);
        output.Raw(rest[..count]);
        DumpFrame.End(output, start, _number++);
        _bytes += output.Length - start;
        return count;
    }

    /// <summary>Returns the length that a chunk takes in the dump, for a caller that only measures it.</summary>
    public long SkipChunk(ExternalChunk chunk)
    {
        int pieces = (chunk.Length + ExternalChunk.PieceBytes - 1) / ExternalChunk.PieceBytes;
        long length = chunk.Length + (pieces * (DumpFrame.PrefixBytes + 1));
        _bytes += length;
        return length;
    }

    /// <summary>Appends the next piece of the dump: a frame, or at the end the padding. False if there is none any more.</summary>
    public bool MoveNext(ByteWriter output)
    {
        if (_stage == Stage.Done) { return false; }
        DueChunks = [];
        int start = output.Length;
        switch (_stage)
        {
            case Stage.Header: WriteHeader(output); break;
            case Stage.Records: WriteRecords(output); break;
            default: WriteEnd(output); break;
        }

        _bytes += output.Length - start;
        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _records?.Dispose();

    private void WriteHeader(ByteWriter output)
    {
        int start = DumpFrame.Begin(output, DumpFrame.HeaderKind);
        Header.Write(output);
        DumpFrame.End(output, start, _number++);
        Advance();
    }

    private void WriteRecords(ByteWriter output)
    {
        int start = DumpFrame.Begin(output, DumpFrame.RecordsKind);
        while (_stage == Stage.Records && output.Length - start < FrameBytes && DueChunks.IsEmpty)
        {
            output.Bytes(_records!.Key);
            output.Bytes(_records.Value);
            DueChunks = Embeds?.ChunksOf(_records.Key, _records.Value) ?? [];
            _written++;
            Advance();
        }

        DumpFrame.End(output, start, _number++);
    }

    private void WriteEnd(ByteWriter output)
    {
        int start = DumpFrame.Begin(output, DumpFrame.EndKind);
        output.VarUInt(_written);
        DumpFrame.End(output, start, _number++);
        long over = (_bytes + output.Length - start) % DumpFrame.BlockBytes;
        if (over > 0) { output.Reserve((int)(DumpFrame.BlockBytes - over)).Clear(); }
        _stage = Stage.Done;
    }

    private void Advance() => _stage = _records?.MoveNext() == true ? Stage.Records : Stage.End;
}
