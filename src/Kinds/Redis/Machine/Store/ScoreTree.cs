using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Indexes the blocks of a sorted set with a counted B+ tree, from <see cref="FeatureLevel.ScoreTrees"/> on. A search
/// by place or by rank reads one row for each level, and knows the whole key of each, so caches can answer it.
/// </summary>
/// <remarks>
/// <code>
/// node   for each child: its end, with the length | its members varuint
/// row    end | level u8                             a node; those of level 1 list blocks
/// root   80 00 | level u8 | node                    the body of the key's record
/// </code>
/// A node ends where its last child does. A node is split when it is too large, and deleted when it is empty.
/// </remarks>
internal sealed class ScoreTree : ScoreBlocks
{
    private const byte NodeKind = (byte)'n';
    private const int MaxNodeBytes = 384; // Each change writes one node of each level.
    private const int MinChildren = 2; // Of both halves of a split, so that long ends cannot make the tree a chain.

    private readonly ByteWriter _root;
    private int _height = 1; // The level of the root.
    private Step[] _path = []; // By level, from 1 on: the way to the block that is being changed.

    /// <summary>Creates the index of an empty set.</summary>
    public ScoreTree(Dataset data, Entry entry)
        : base(data, entry) => WriteChild(_root = entry.TakeBuffer(), ScorePlace.End, count: 0);

    /// <summary>Opens a stored index.</summary>
    public ScoreTree(Dataset data, Entry entry, ReadOnlySpan<byte> body)
        : base(data, entry)
    {
        _height = body[Mark.Length];
        (_root = entry.TakeBuffer()).Raw(body[(Mark.Length + 1)..]);
    }

    // The body of ScoreGroups begins with a varint, and no writer encodes one in this way.
    private static ReadOnlySpan<byte> Mark => [0x80, 0x00];

    // The children that replace the edited one in the next higher node.
    private ByteWriter Children => field ??= Entry.TakeBuffer();

    /// <summary>True if the body of a large set's record has this format.</summary>
    public static bool IsRoot(ReadOnlySpan<byte> body) => body.StartsWith(Mark);

    /// <inheritdoc/>
    protected override ReadOnlySpan<byte> Find(ReadOnlySpan<byte> place, long rank, out long passed) =>
        Descend(place, rank, keepsPath: false, out passed, out _);

    /// <inheritdoc/>
    protected override ReadOnlySpan<byte> FindForEdit(ReadOnlySpan<byte> place, out ReadOnlySpan<byte> end)
    {
        if (_path.Length <= _height) { Array.Resize(ref _path, _height + 1); }
        return Descend(place, long.MaxValue, keepsPath: true, out _, out end);
    }

    /// <inheritdoc/>
    protected override void Reindex(ReadOnlySpan<byte> end, long added, List<(byte[] End, long Count)>? pieces)
    {
        if (pieces is null)
        {
            if (added != 0) { Recount(added); }
            return;
        }

        Children.Clear();
        foreach ((byte[] pieceEnd, long count) in pieces) { WriteChild(Children, pieceEnd, count); }
        for (int level = 1; level < _height; level++)
        {
            ReadOnlySpan<byte> node = ReplaceChild(level);
            Children.Clear();
            if (!PutNodes(level, node).SequenceEqual(EndOf(level))) { Data.Writer.Delete(KeyOf(level, EndOf(level))); }
        }

        ReplaceChild(_height);
        FitRoot();
    }

    /// <inheritdoc/>
    protected override void WriteBody(ByteWriter to)
    {
        to.Raw(Mark);
        to.U8((byte)_height);
        to.Raw(_root.Written);
    }

    /// <inheritdoc/>
    protected override IBlockWalk NewWalk() => new Walk(this);

    private static void WriteChild(ByteWriter to, ReadOnlySpan<byte> end, long count)
    {
        to.Bytes(end);
        to.VarUInt((ulong)count);
    }

    // Adds up the first children of a node.
    private static (int Children, int Bytes, long Members) Measure(
        ReadOnlySpan<byte> node, int maxChildren, out ReadOnlySpan<byte> end)
    {
        var reader = new ByteReader(node);
        (int children, long members) = (0, 0);
        for (end = default; children < maxChildren && reader.Remaining > 0; children++)
        {
            end = reader.Bytes();
            members += (long)reader.VarUInt();
        }

        return (children, reader.Offset, members);
    }

    private static bool IsTooLarge(ReadOnlySpan<byte> node) =>
        node.Length > MaxNodeBytes && Measure(node, 2 * MinChildren, out _).Children == 2 * MinChildren;

    private ReadOnlySpan<byte> Descend(
        ReadOnlySpan<byte> place, long rank, bool keepsPath, out long passed, out ReadOnlySpan<byte> end)
    {
        ReadOnlySpan<byte> node = _root.Written;
        passed = 0;
        end = default;
        for (int level = _height; level > 0; level--)
        {
            var reader = new ByteReader(node);
            int begin;
            while (true)
            {
                begin = reader.Offset;
                end = reader.Bytes();
                long count = (long)reader.VarUInt();
                if (reader.Remaining == 0 || passed + count > rank || end.SequenceCompareTo(place) > 0) { break; }
                passed += count;
            }

            if (keepsPath)
            {
                ref Step step = ref _path[level];
                (step.Begin, step.End) = (begin, reader.Offset);
                if (level < _height) { (step.Node ??= Entry.TakeBuffer()).Set(node); }
            }

            node = Read(level - 1, end);
        }

        return node;
    }

    private ReadOnlySpan<byte> Read(int level, scoped ReadOnlySpan<byte> end)
    {
        bool isThere = Data.Store.TryGet(KeyOf(level, end), out ReadOnlySpan<byte> value);
        Invariant.Holds(isThere, $"a sorted set of {Entry.Head.Count} members lacks a row of level {level}");
        return value;
    }

    // Level 0 has the blocks.
    private ReadOnlySpan<byte> KeyOf(int level, scoped ReadOnlySpan<byte> end) =>
        level == 0 ? RowOf(BlockKind, end) : RowOf(NodeKind, end, [(byte)level]);

    private ByteWriter NodeOf(int level) => level == _height ? _root : _path[level].Node!;

    // Returns the end under which the node on the path is stored.
    private ReadOnlySpan<byte> EndOf(int level) =>
        new ByteReader(NodeOf(level + 1).Written[_path[level + 1].Begin..]).Bytes();

    private ReadOnlySpan<byte> ReplaceChild(int level)
    {
        NodeOf(level).Splice(_path[level].Begin, _path[level].End, Children.Written);
        return NodeOf(level).Written;
    }

    private void Recount(long added)
    {
        for (int level = 1; level <= _height; level++)
        {
            var child = new ByteReader(NodeOf(level).Written[_path[level].Begin..]);
            Children.Clear();
            WriteChild(Children, child.Bytes(), (long)child.VarUInt() + added);
            ReadOnlySpan<byte> node = ReplaceChild(level);
            if (level < _height) { Data.Writer.Put(KeyOf(level, EndOf(level)), node); }
        }
    }

    // Stores children in as many nodes as they need, and adds those to Children. Returns the last end, if there is one.
    private ReadOnlySpan<byte> PutNodes(int level, ReadOnlySpan<byte> node)
    {
        (int children, _, long members) = Measure(node, int.MaxValue, out ReadOnlySpan<byte> end);
        if (IsTooLarge(node))
        {
            int cut = Measure(node, children / 2, out _).Bytes;
            PutNodes(level, node[..cut]);
            PutNodes(level, node[cut..]);
        }
        else if (children > 0)
        {
            Data.Writer.Put(KeyOf(level, end), node);
            WriteChild(Children, end, members);
        }

        return end;
    }

    private void FitRoot()
    {
        while (IsTooLarge(_root.Written))
        {
            Children.Clear();
            PutNodes(_height++, _root.Written);
            _root.Set(Children.Written);
        }

        while (_height > 1 && Measure(_root.Written, maxChildren: 2, out _).Children == 1)
        {
            _root.Set(Read(--_height, ScorePlace.End));
            Data.Writer.Delete(KeyOf(_height, ScorePlace.End));
        }
    }

    // A node on the path, and where its child on the path lies in it. The root needs no copy.
    private record struct Step(ByteWriter? Node, int Begin, int End);

    // Most ranges lie in one or two blocks, which the tree finds faster than a cursor does.
    private sealed class Walk(ScoreTree set) : IBlockWalk
    {
        private readonly ByteWriter _places = set.Entry.TakeBuffer();
        private readonly ByteWriter _end = set.Entry.TakeBuffer();
        private ICursor? _cursor;
        private long _passed; // The members before the block; only a backward walk counts on.
        private bool _hasMoved;

        public ReadOnlySpan<byte> Places => _cursor is null ? _places.Written : PlacesIn(_cursor.Value);

        public void Seek(ReadOnlySpan<byte> place) => Find(place, long.MaxValue);

        public bool Next()
        {
            if (_cursor is not null) { return _cursor.Next(); }
            if (_end.Written.SequenceEqual(ScorePlace.End)) { return false; }
            if (!_hasMoved) { return _hasMoved = Find(_end.Written, long.MaxValue); }
            _end.U8(0);
            return (_cursor = set.OpenRows(BlockKind, _end.Written, ScorePlace.End)).SeekFirst();
        }

        public bool Previous()
        {
            if (_passed == 0) { return false; }
            if (!_hasMoved) { return _hasMoved = Find(ScorePlace.End, _passed - 1); }
            bool isThere = _cursor?.Previous()
                ?? (_cursor = set.OpenRows(BlockKind, default, _end.Written)).SeekBefore(set.KeyOf(0, _end.Written));
            Invariant.Holds(isThere, $"{_passed} members of a sorted set have no block");
            _passed -= CountIn(_cursor.Value);
            return true;
        }

        public void Dispose() => _cursor?.Dispose();

        private bool Find(ReadOnlySpan<byte> place, long rank)
        {
            _places.Set(PlacesIn(set.Descend(place, rank, keepsPath: false, out _passed, out ReadOnlySpan<byte> end)));
            _end.Set(end);
            return true;
        }
    }
}
