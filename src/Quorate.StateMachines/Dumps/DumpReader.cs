using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>Reads a dump from its first byte to its last, group by group if the keyspace has several, and believes nothing that its checksums do not cover.</summary>
public sealed class DumpReader
{
    private readonly Stream _stream;
    private readonly string _name;
    private readonly byte[] _prefix = new byte[DumpFrame.PrefixBytes];
    private byte[] _payload = [];
    private int _length;
    private int _at;
    private ulong _number;
    private long _offset;
    private ulong _records;
    private ulong _recordsBefore; // Of groups that came before.
    private bool _hasEnded;
    private (int Start, int Length) _key;
    private (int Start, int Length) _value;

    /// <summary>Reads the header.</summary>
    /// <param name="stream">The dump, without the checksum that a client may have put behind it. Not disposed of here.</param>
    /// <param name="name">What to call it in errors.</param>
    /// <exception cref="CorruptFileException">It is no dump, is damaged, or of a format that this version does not know.</exception>
    public DumpReader(Stream stream, string name)
    {
        _stream = stream;
        _name = name;
        Header = ReadHeader();
        if (Header.Group is not { Number: 0, Slots.First: 0 })
        {
            throw Damaged("it does not begin with the keyspace's first shard");
        }
    }

    /// <summary>What the dump says of itself; of several groups, that of the one that is read.</summary>
    public DumpHeader Header { get; private set; }

    /// <summary>Reads and verifies a chunk that is kept outside the dump. Default: null, the dump has them.</summary>
    public Action<ExternalChunk, Memory<byte>>? ChunkSource { get; set; }

    /// <summary>Records read.</summary>
    public ulong Records => _records;

    /// <summary>The record's key in the store. Valid until the next move.</summary>
    public ReadOnlySpan<byte> Key => _payload.AsSpan(_key.Start, _key.Length);

    /// <summary>The record's value. Valid until the next move.</summary>
    public ReadOnlySpan<byte> Value => _payload.AsSpan(_value.Start, _value.Length);

    /// <summary>Moves to the next record. False at the end, when all of the dump was there, or all of the group.</summary>
    /// <exception cref="CorruptFileException">Something is damaged or missing. What was read before is as it was written.</exception>
    public bool MoveNext()
    {
        while (_at == _length)
        {
            if (_hasEnded) { return false; }
            byte kind = ReadFrame();
            _at = 1;
            if (kind == DumpFrame.EndKind) { End(); }
            else if (kind == DumpFrame.ChunkKind) { _at = _length; }
            else if (kind != DumpFrame.RecordsKind) { throw Damaged($"a frame of the unknown kind {kind}"); }
        }

        var reader = new ByteReader(_payload.AsSpan(_at, _length - _at));
        int keyLength = reader.Bytes().Length;
        _key = (_at + reader.Offset - keyLength, keyLength);
        int valueLength = reader.Bytes().Length;
        _value = (_at + reader.Offset - valueLength, valueLength);
        if (reader.Failed || keyLength == 0) { throw Damaged("a malformed record"); }
        if (Key[0] == 0) { throw Damaged("a record belongs to the server, not to a keyspace"); }
        _at += reader.Offset;
        _records++;
        return true;
    }

    /// <summary>Moves through the remaining records, and lists their chunks. The caller may read each one.</summary>
    public IEnumerable<ExternalChunk> ListChunks(IChunkLayout layout)
    {
        while (MoveNext())
        {
            foreach (ExternalChunk chunk in layout.ChunksOf(Key, Value)) { yield return chunk; }
        }
    }

    /// <summary>Reads the next chunk of the current record. This invalidates the record's key and value.</summary>
    /// <param name="chunk">The chunk.</param>
    /// <param name="bytes">Has the length of the chunk.</param>
    /// <exception cref="CorruptFileException">The chunk is damaged or missing.</exception>
    public void ReadChunk(ExternalChunk chunk, Memory<byte> bytes)
    {
        if (ChunkSource is not null)
        {
            ChunkSource(chunk, bytes);
            return;
        }

        for (Span<byte> rest = bytes.Span; !rest.IsEmpty; rest = rest[(_length - 1)..])
        {
            if (_at != _length || ReadFrame() != DumpFrame.ChunkKind)
            {
                throw Damaged(
                    "it lacks the chunks of large values; if it is a file of a cluster backup, run "
                    + "'quorate restore PLACE --keyspace NAME'");
            }

            _at = _length;
            if (!_payload.AsSpan(1, _length - 1).TryCopyTo(rest)) { throw Damaged("a chunk is too long"); }
        }

        if (!chunk.Matches(bytes.Span)) { throw Damaged($"a chunk of record {_records} has the wrong checksum"); }
    }

    /// <summary>Parses the current record, which may have been damaged before the checksums were computed.</summary>
    /// <param name="content">Of the dump's kind.</param>
    /// <exception cref="CorruptFileException">The record is malformed.</exception>
    public void VerifyRecord(DumpContent content)
    {
        ArgumentNullException.ThrowIfNull(content);
        try
        {
            if (content.IsWellFormed(Key, Value)) { return; }
        }
        catch (Exception failure) when (MalformedRecord.MayCause(failure))
        {
            // It gets the same error.
        }

        throw Damaged($"record {_records} is malformed, although its checksum matches");
    }

    /// <summary>At the end of a group: goes on with the next one. False if there is none.</summary>
    /// <exception cref="CorruptFileException">What follows is not the next group of this keyspace.</exception>
    public bool NextGroup()
    {
        Invariant.Holds(_hasEnded, $"group {Header.Group.Number} was not read to its end");
        DumpHeader last = Header;
        if (!last.Group.HasNext) { return false; }
        (_number, _hasEnded, _recordsBefore) = (0, false, _records);
        Header = ReadHeader();
        DumpGroup next = last.Group with { Number = last.Group.Number + 1, Slots = new(last.Group.Slots.Last + 1, Header.Group.Slots.Last) };
        if (last.Group.IsWhole) { next = next with { Slots = last.Group.Slots }; }
        if (Header.Group != next || (Header.Cluster, Header.Machine) != (last.Cluster, last.Machine))
        {
            throw Damaged($"the next part is not shard {next.Number}");
        }

        return true;
    }

    private DumpHeader ReadHeader()
    {
        byte kind = ReadFrame();
        if (kind != DumpFrame.HeaderKind || _length < 2) { throw Damaged("it does not begin with a header"); }
        if (_payload[1] is < DumpFrame.Format or > DumpFrame.FormatOfGroups) { throw Damaged($"its format is {_payload[1]}; this version reads {DumpFrame.Format} to {DumpFrame.FormatOfGroups}"); }
        DumpHeader header = DumpHeader.Read(_payload.AsSpan(1, _length - 1)) ?? throw Damaged("its header is malformed");
        _at = _length;
        return header;
    }

    private void End()
    {
        var reader = new ByteReader(_payload.AsSpan(1, _length - 1));
        ulong records = reader.VarUInt();
        if (!reader.AtEnd || records != _records - _recordsBefore) { throw Damaged($"it says {records} records and has {_records - _recordsBefore}"); }
        _at = _length;
        _hasEnded = true;

        // Zeros up to the end of the block, and nothing else but the next group.
        int left = (int)((DumpFrame.BlockBytes - (_offset % DumpFrame.BlockBytes)) % DumpFrame.BlockBytes);
        Span<byte> rest = stackalloc byte[DumpFrame.BlockBytes];
        if (Header.Group.HasNext) { rest = rest[..left]; }
        int padding = _stream.ReadAtLeast(rest, rest.Length, throwOnEndOfStream: false);
        if (padding != left || rest[..padding].ContainsAnyExcept((byte)0)) { throw Damaged("the end is cut off, or something follows it"); }
        _offset += padding;
    }

    private byte ReadFrame()
    {
        if (_stream.ReadAtLeast(_prefix, _prefix.Length, throwOnEndOfStream: false) < _prefix.Length) { throw Damaged("it is cut off"); }
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(_prefix);
        if (length is 0 or > DumpFrame.MaxPayloadBytes) { throw Damaged("no frame begins here"); }
        if (_payload.Length < length) { _payload = new byte[length]; }
        _length = (int)length;
        Span<byte> payload = _payload.AsSpan(0, _length);
        if (_stream.ReadAtLeast(payload, _length, throwOnEndOfStream: false) < _length) { throw Damaged("it is cut off"); }
        if (DumpFrame.Checksum(_number, payload) != BinaryPrimitives.ReadUInt32LittleEndian(_prefix.AsSpan(4)))
        {
            throw Damaged($"the checksum of frame {_number} does not match");
        }

        _offset += DumpFrame.PrefixBytes + _length;
        _number++;
        return payload[0];
    }

    private CorruptFileException Damaged(string defect) => new(_name, _offset, defect);
}
