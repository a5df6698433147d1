using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Iterates over a table file through its index. The cursor stays within the key bounds that the manifest records for
/// the file, except with <see cref="BlockUse.Check"/>. After a shard split, those bounds may be narrower than the
/// file's contents. One cursor can be reused for several files. A separated value is stored in a value file, and its
/// record holds a pointer to the value, possibly followed by the value's first bytes (its head).
/// </summary>
internal sealed class TableCursor(BlockUse use) : SourceCursor
{
    // One cursor per index level, starting at the root, followed by the cursor of the data block.
    private readonly List<BlockCursor> _path = [];
    private BlockCursor _data = null!; // The cursor of the data block, _path[_depth]. SetTable sets it.
    private TableFile? _table;
    private ReadAhead? _readAhead;
    private CursorValues? _values;
    private byte[]? _damagedBlockLastKey;
    private int _depth;
    private bool _enforcesBounds;

    public override bool IsValid => _table is not null && _data.IsValid;

    public override ReadOnlySpan<byte> Key => _data.Key;

    public override ReadOnlySpan<byte> Value => IsSeparated ? Values.Read(Table, Pointer) : _data.Value;

    public override bool IsTombstone => _data.IsTombstone;

    public override ValuePointer Pointer => IsSeparated ? ReadPointer(out _) : default;

    public override ValueHead Head
    {
        get
        {
            if (!IsSeparated) { return new(_data.Value); }
            int length = ReadPointer(out ReadOnlySpan<byte> head).ValueLength;
            return new(head, length);
        }
    }

    public override ReadOnlySpan<byte> StoredValue => Values.ReadStored(Table, Pointer);

    public override ulong ValueHash => (IsSeparated ? Values.FindHash(Table, Pointer) : null) ?? base.ValueHash;

    public bool IsSeparated => _data.IsSeparated;

    public long BlockOffset => _data.BlockOffset;

    public TableFile Table => _table!;

    // The current data block.
    public Block Block => _data.Block;

    private CursorValues Values => _values ??= new(fillsCache: use is BlockUse.Point or BlockUse.Scan);

    // Switches the cursor to a table. If the table differs from the current table, the caller must seek before it
    // reads.
    public TableCursor SetTable(TableFile table)
    {
        if (table == _table) { return this; }
        DetachTable();
        _depth = table.Footer.IndexDepth;
        while (_path.Count <= _depth) { _path.Add(new()); }
        _data = _path[_depth];
        table.IndexRoot.Acquire();
        _path[0].Reset(table.IndexRoot, table.Path, table.Footer.Index.Offset);
        _table = table;
        _enforcesBounds = table.HasNarrowedBounds && use != BlockUse.Check;
        return this;
    }

    public override void Release()
    {
        DetachTable();
        _values?.Release();
    }

    private void DetachTable()
    {
        _table = null;
        foreach (BlockCursor cursor in _path) { cursor.Clear(); }
    }

    public override void SeekFirst()
    {
        if (_enforcesBounds)
        {
            Seek(_table!.Info.Smallest);
            return;
        }

        _path[0].SeekFirst();
        DescendFirst(0);
    }

    public override void SeekLast()
    {
        if (_enforcesBounds) { SeekBefore(_table!.Info.End); }
        else { SeekLastInFile(); }
    }

    public override void Seek(ReadOnlySpan<byte> key)
    {
        if (_enforcesBounds && key.SequenceCompareTo(_table!.Info.Smallest) < 0) { key = _table.Info.Smallest; }
        SeekInFile(key);
        EnforceBounds();
    }

    public override void SeekBefore(ReadOnlySpan<byte> key)
    {
        if (_enforcesBounds && key.SequenceCompareTo(_table!.Info.End) > 0) { key = _table.Info.End; }
        SeekInFile(key);
        if (!IsValid) { SeekLastInFile(); }
        else
        {
            _data.SeekBefore(key);
            if (!_data.IsValid) { PreviousBlock(); }
        }

        EnforceBounds();
    }

    public override void Next()
    {
        _data.Next();
        if (!_data.IsValid) { NextBlock(); }
        EnforceBounds();
    }

    public override void Previous()
    {
        _data.Previous();
        if (!_data.IsValid) { PreviousBlock(); }
        EnforceBounds();
    }

    /// <summary>
    /// Returns and clears the last key of the corrupt block at which a cursor move failed. Returns null if no move has
    /// failed at such a block.
    /// </summary>
    public byte[]? TakeDamagedBlockLastKey()
    {
        byte[]? end = _damagedBlockLastKey;
        _damagedBlockLastKey = null;
        return end;
    }

    public ValuePointer ReadPointer(out ReadOnlySpan<byte> head) =>
        ValuePointer.TryRead(_data.Value, out ValuePointer pointer, out head)
            ? pointer
            : throw new CorruptFileException(_table!.Path, BlockOffset, "a record points to no value");

    // Invalidates the cursor if it has left the manifest's bounds.
    private void EnforceBounds()
    {
        if (_enforcesBounds && IsValid && !_table!.Info.IsInBounds(Key)) { _data.Clear(); }
    }

    private void SeekLastInFile()
    {
        _path[0].SeekLast();
        DescendLast(0);
    }

    private void SeekInFile(ReadOnlySpan<byte> key)
    {
        for (int level = 0; level < _depth; level++)
        {
            // An index entry holds the last key of its child, so only a seek in the root can find nothing.
            _path[level].Seek(key);
            if (!_path[level].IsValid)
            {
                ThrowIfInconsistent(level == 0);
                _data.Clear();
                return;
            }

            LoadBlock(level + 1);
        }

        _data.Seek(key);
        ThrowIfInconsistent(_data.IsValid);
    }

    // Finds the data block for a key without reading that block. Returns false if all keys of the table are smaller
    // than the key.
    public bool TryLocate(ReadOnlySpan<byte> key, out BlockHandle block)
    {
        block = default;
        for (int level = 0; level < _depth; level++)
        {
            _path[level].Seek(key);
            if (!_path[level].IsValid) { return false; }
            if (level < _depth - 1) { LoadBlock(level + 1); }
        }

        block = BlockHandleAt(_depth - 1);
        return true;
    }

    // Moves to the first record of the data block at or near a file offset.
    public void SeekBlock(long offset)
    {
        for (int level = 0; level < _depth; level++)
        {
            BlockCursor index = _path[level];
            index.SeekFirst();
            while (index.IsValid && BlockHandleAt(level) is var block && block.Offset + block.Length <= offset)
            {
                index.Next();
            }

            if (!index.IsValid) { index.SeekLast(); }
            ThrowIfInconsistent(index.IsValid);
            LoadBlock(level + 1);
        }

        _data.SeekFirst();
        EnforceBounds();
    }

    // Moves to the next record of the current block.
    public void NextInBlock()
    {
        _data.Next();
        EnforceBounds();
    }

    // Moves to the first record of the next data block.
    public void NextBlock()
    {
        for (int level = _depth - 1; level >= 0; level--)
        {
            _path[level].Next();
            if (_path[level].IsValid)
            {
                DescendFirst(level);
                return;
            }
        }

        _data.Clear();
    }

    private void PreviousBlock()
    {
        for (int level = _depth - 1; level >= 0; level--)
        {
            _path[level].Previous();
            if (_path[level].IsValid)
            {
                DescendLast(level);
                return;
            }
        }
    }

    private void DescendFirst(int fromLevel)
    {
        for (int level = fromLevel + 1; level <= _depth; level++)
        {
            LoadBlock(level);
            _path[level].SeekFirst();
            ThrowIfInconsistent(_path[level].IsValid);
        }
    }

    private void DescendLast(int fromLevel)
    {
        for (int level = fromLevel + 1; level <= _depth; level++)
        {
            LoadBlock(level);
            _path[level].SeekLast();
            ThrowIfInconsistent(_path[level].IsValid);
        }
    }

    // Loads the block that the parent level's current entry points to.
    private void LoadBlock(int level)
    {
        BlockHandle handle = BlockHandleAt(level - 1);
        if (_path[level].BlockOffset == handle.Offset) { return; }
        try
        {
            Block block = use == BlockUse.Sequential && level == _depth
                ? _table!.ReadSequential(handle, _readAhead ??= new())
                : _table!.ReadBlock(handle, use);
            _path[level].Reset(block, _table.Path, handle.Offset);
        }
        catch (CorruptFileException)
        {
            _damagedBlockLastKey = _path[level - 1].Key.ToArray();
            throw;
        }
    }

    // Returns the block handle in the current index entry of a level.
    private BlockHandle BlockHandleAt(int level) =>
        BlockHandle.TryRead(_path[level].Value, _table!.Info.Length - TableFooter.Bytes, out BlockHandle handle)
            ? handle
            : throw new CorruptFileException(_table.Path, _path[level].BlockOffset, "an index entry points outside of the file");

    private void ThrowIfInconsistent(bool isConsistent)
    {
        if (!isConsistent) { throw new CorruptFileException(_table!.Path, _path[0].BlockOffset, "the index and its blocks disagree"); }
    }
}
