using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>A key that a command has looked up: there or not. Belongs to its <see cref="Dataset"/>, until the command is done.</summary>
internal sealed class Entry(Dataset data)
{
    /// <summary>Longest body that is kept.</summary>
    public const int MostKept = 1024; // Larger ones are looked up again rather than copied.

    private const int MaxBuffers = 20;
    private const int MaxBufferBytes = 2048;

    private List<ByteWriter>? _buffers;
    private int _takenBuffers;
    private byte[] _body = [];
    private ReadOnlyMemory<byte> _key;
    private int _length; // Of the body; -1: not kept.
    private KeyHead _head;

    /// <summary>The database it is looked up in.</summary>
    public int Database { get; private set; }

    /// <summary>The record of its shard.</summary>
    public StateHead Shard { get; private set; } = data.Head;

    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key => _key.Span;

    /// <summary>Its slot; 0 where keys have none.</summary>
    public int Slot { get; private set; }

    /// <summary>Its place among the keys of the slot.</summary>
    public ulong Hash { get; private set; }

    /// <summary>True if there is such a key, and it has not expired.</summary>
    public bool IsThere { get; set; }

    /// <summary>What is known of it: to be changed, then saved.</summary>
    public ref KeyHead Head => ref _head;

    /// <summary>What the store has of it.</summary>
    public KeyHead Stored { get; set; }

    /// <summary>What is behind its head. Valid until something is written.</summary>
    public ReadOnlySpan<byte> Body => !IsThere ? default : _length >= 0 ? _body.AsSpan(0, _length) : data.ReadBody(this);

    /// <summary>The length of a string, which is not read for that.</summary>
    public int StringLength => !IsThere ? 0 : _head.Rows != 0 ? (int)_head.Count
        : _length >= 0 ? _length : data.ReadBodyLength(this);

    /// <summary>Opens the value of a string key. A string with rows has an empty <see cref="Body"/>.</summary>
    public StringValue AsString() => new(data, this);

    /// <summary>Returns an empty buffer, which is the caller's for as long as this entry is valid.</summary>
    public ByteWriter TakeBuffer()
    {
        if (_takenBuffers == MaxBuffers) { return new(64); }
        if (_takenBuffers == (_buffers ??= []).Count) { _buffers.Add(new(64)); }
        _buffers[_takenBuffers].Clear();
        return _buffers[_takenBuffers++];
    }

    /// <summary>Takes the buffers back when the command is done, and drops the large ones.</summary>
    public void ReturnBuffers()
    {
        while (_takenBuffers > 0)
        {
            if (_buffers![--_takenBuffers].Capacity > MaxBufferBytes) { _buffers.RemoveAt(_takenBuffers); }
        }
    }

    /// <summary>Begins anew with another key.</summary>
    public void Begin(StateHead shard, int database, ReadOnlyMemory<byte> key, int slot, ulong hash)
    {
        Shard = shard;
        Database = database;
        _key = key;
        Slot = slot;
        Hash = hash;
        Clear();
    }

    /// <summary>Drops the reference to the key's buffer. Returns false if there was none.</summary>
    public bool ReleaseKey()
    {
        if (_key.Equals(default)) { return false; }
        _key = default;
        return true;
    }

    /// <summary>Takes what the store has. A body that is missing is looked up if it is asked for.</summary>
    public void Set(ValueHead record)
    {
        _head = KeyHead.Read(record.Bytes, out int offset);
        Stored = _head;
        IsThere = true;
        if (record.IsWhole) { KeepBody(record.Bytes[offset..]); }
        else { _length = -1; }
    }

    /// <summary>It is a string without an end; what it holds is looked up if it is asked for.</summary>
    public void SetPlain(LogIndex changed)
    {
        _head = new KeyHead { Type = KeyType.String, Changed = changed };
        Stored = _head;
        IsThere = true;
        _length = -1;
    }

    /// <summary>Keeps the body if it is small.</summary>
    public void KeepBody(ReadOnlySpan<byte> body)
    {
        _length = body.Length <= MostKept ? body.Length : -1;
        if (_length > _body.Length) { _body = new byte[Math.Min(MostKept, Math.Max(64, 2 * _length))]; }
        if (_length >= 0) { body.CopyTo(_body); }
    }

    /// <summary>Begins something new in place of what the key holds: that is gone once this is saved.</summary>
    public void Renew(KeyType type)
    {
        IsThere = false;
        _head = new KeyHead { Type = type };
        _length = 0;
    }

    /// <summary>It is not there, or no more.</summary>
    public void Clear()
    {
        IsThere = false;
        _head = default;
        Stored = default;
        _length = 0;
    }
}
