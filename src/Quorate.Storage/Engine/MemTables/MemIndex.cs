using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Quorate.Storage.Engine;

/// <summary>A B+ tree that finds a position in the sorted list of a memtable's nodes.</summary>
/// <remarks>
/// <para>
/// A page holds an abbreviated key ("abbrev") for each node: the eight bytes that follow the prefix that all keys in
/// the page's range share. A search therefore reads a node only when those bytes are equal (Graefe and Larson, "B-tree
/// indexes and CPU caches", 2001).
/// </para>
/// <para>
/// The writer changes pages in place and readers take no lock, so a reader may get the wrong node and must verify the
/// result against the list. The result is always a valid node, however: every slot that a page's Count has ever
/// included holds a valid pointer, a page never changes its level, and no memory is freed until the memtable is freed.
/// </para>
/// </remarks>
internal sealed unsafe class MemIndex
{
    // A slot of a page has a node, a child page (except in a leaf), and an abbreviated key.
    private const int Slots = 32;
    private const int CacheLineBytes = 64;

    private readonly MemTable _table;
    private nint _root;
    private bool _hasFilledParent; // True if a split has made a parent page full since the current group's descent.

    /// <param name="table">Provides the memory.</param>
    /// <param name="head">The sentinel node at the head of the list.</param>
    public MemIndex(MemTable table, byte* head)
    {
        _table = table;
        _root = (nint)NewRoot(level: 0, head, child: null);
    }

    /// <summary>The number of times that the writer has read a node to compare its key.</summary>
    public long KeyReads { get; private set; }

    /// <summary>The number of times that the writer has descended the tree, for one node or for a group.</summary>
    public long Descents { get; private set; }

    /// <summary>
    /// Returns the last node before a version of a key. Thread-safe, but a concurrent write can make the result wrong.
    /// </summary>
    public byte* Find(ReadOnlySpan<byte> key, ulong sequence)
    {
        int reads = 0;
        for (var page = (Page*)VolatileAccess.Read(ref _root); ;)
        {
            int slot = Search(page, key, sequence, ref reads);
            if (page->Level == 0) { return VolatileAccess.Read(Nodes(page) + slot); }
            page = Child(page, slot);
        }
    }

    /// <summary>Returns the last node. Thread-safe, but a concurrent write can make the result wrong.</summary>
    public byte* FindLast()
    {
        var page = (Page*)VolatileAccess.Read(ref _root);
        while (page->Level > 0) { page = Child(page, VolatileAccess.Read(&page->Count) - 1); }
        return VolatileAccess.Read(Nodes(page) + VolatileAccess.Read(&page->Count) - 1);
    }

    /// <summary>Links a group of initialized nodes into the list and adds them to the tree, oldest first.</summary>
    /// <remarks>
    /// The nodes descend the tree together, level by level, so that their cache misses overlap. The resulting tree is
    /// the same as if the nodes had been added one by one: if a node's path needs a split, or its leaf has been split
    /// since the group's descent, the node is inserted with a separate descent.
    /// </remarks>
    public void Add(ReadOnlySpan<nint> nodes)
    {
        if (nodes.Length == 1)
        {
            AddSingle((byte*)nodes[0]);
            return;
        }

        Span<Target> targets = stackalloc Target[nodes.Length];
        int reads = FindLeaves(nodes, targets);
        _hasFilledParent = false;
        for (int i = 0; i < nodes.Length; i++)
        {
            byte* node = (byte*)nodes[i];
            Page* leaf = targets[i].CurrentPage;
            if (targets[i].HasFullParent || _hasFilledParent || leaf->Count == Slots
                || leaf->Splits != targets[i].Splits)
            {
                AddSingle(node);
                continue;
            }

            int slot = Search(leaf, MemTable.Key(node), ulong.MaxValue, ref reads);
            MemTable.Link((byte*)Nodes(leaf)[slot], node, BoundOf(leaf, slot, targets[i].Bound));
            Insert(leaf, slot + 1, node, child: null);
        }

        KeyReads += reads;
    }

    // Finds the leaf for each node, and prefetches the node's future neighbors in the list. Returns the number of keys
    // that were read from nodes.
    private int FindLeaves(ReadOnlySpan<nint> nodes, Span<Target> targets)
    {
        Descents++;
        var root = (Page*)_root;
        for (int i = 0; i < targets.Length; i++) { targets[i] = new Target { CurrentPage = root }; }
        int reads = 0;
        for (int level = root->Level; level > 0; level--)
        {
            for (int i = 0; i < targets.Length; i++)
            {
                Page* page = targets[i].CurrentPage;
                int slot = Search(page, MemTable.Key((byte*)nodes[i]), ulong.MaxValue, ref reads);
                targets[i].HasFullParent |= page->Count == Slots;
                targets[i].Bound = BoundOf(page, slot, targets[i].Bound);
                targets[i].CurrentPage = (Page*)Children(page)[slot];
            }

            // A prefetch stalls on a TLB miss, so the prefetches are issued in a tight loop where those misses overlap.
            for (int i = 0; i < targets.Length; i++) { Prefetch((byte*)targets[i].CurrentPage, PageBytes(level - 1)); }
        }

        for (int i = 0; i < targets.Length; i++)
        {
            Page* leaf = targets[i].CurrentPage;
            ulong abbrev = AbbrevOf(MemTable.Key((byte*)nodes[i]), leaf->PrefixLength);
            int slot = LastSlotBelow(leaf, abbrev);
            bool hasTie = slot + 1 < leaf->Count && Abbrevs(leaf)[slot + 1] == abbrev;
            targets[i].Splits = leaf->Splits;
            targets[i].Predecessor = (byte*)Nodes(leaf)[slot];
            if (hasTie) { targets[i].TiedNode = (byte*)Nodes(leaf)[slot + 1]; }
        }

        for (int i = 0; i < targets.Length; i++)
        {
            Prefetch(targets[i].Predecessor, CacheLineBytes);
            if (targets[i].TiedNode != null) { Prefetch(targets[i].TiedNode, 2 * CacheLineBytes); }
        }

        return reads;
    }

    private void AddSingle(byte* node)
    {
        Descents++;
        ReadOnlySpan<byte> key = MemTable.Key(node);
        var page = (Page*)_root;
        if (page->Count == Slots)
        {
            page = NewRoot(page->Level + 1, (byte*)Nodes(page)[0], page);
            VolatileAccess.Write(ref _root, (byte*)page);
        }

        // Full pages are split on the way down, so a parent always has room.
        byte* next = null;
        int reads = 0;
        while (true)
        {
            int slot = Search(page, key, ulong.MaxValue, ref reads);
            byte* bound = BoundOf(page, slot, next);
            if (page->Level == 0)
            {
                MemTable.Link((byte*)Nodes(page)[slot], node, bound);
                Insert(page, slot + 1, node, child: null);
                KeyReads += reads;
                return;
            }

            Page* child = Child(page, slot);
            if (child->Count == Slots)
            {
                Split(page, slot, bound);
                continue;
            }

            page = child;
            next = bound;
        }
    }

    // Returns the first node after a slot's key range. The bound argument is the first node after the page's key range.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte* BoundOf(Page* page, int slot, byte* bound) =>
        slot + 1 < page->Count ? (byte*)Nodes(page)[slot + 1] : bound;

    // Returns the last slot with a smaller abbreviated key, or else the first slot. No node is read.
    private static int LastSlotBelow(Page* page, ulong abbrev)
    {
        unchecked
        {
            int slot = 0;
            for (int step = Slots / 2; step > 0; step >>= 1)
            {
                int probe = Math.Min(slot + step, page->Count - 1);
                slot += (probe - slot) & -(Abbrevs(page)[probe] < abbrev ? 1 : 0);
            }

            return slot;
        }
    }

    // Returns the last slot whose node sorts before this version of the key. The node in the first slot is assumed to
    // sort before it.
    private static int Search(Page* page, ReadOnlySpan<byte> key, ulong sequence, ref int reads)
    {
        unchecked
        {
            ulong abbrev = AbbrevOf(key, page->PrefixLength);
            ulong* abbrevs = Abbrevs(page);
            (int low, int high) = (0, VolatileAccess.Read(&page->Count));
            while (high - low > 1)
            {
                int middle = (low + high) >> 1;
                bool isBefore = abbrevs[middle] < abbrev;
                if (abbrevs[middle] == abbrev)
                {
                    reads++;
                    isBefore = MemTable.IsBefore(VolatileAccess.Read(Nodes(page) + middle), key, sequence);
                }

                // The outcome of the comparison is unpredictable, so arithmetic is faster than a branch.
                int mask = -(isBefore ? 1 : 0);
                low += (middle - low) & mask;
                high += (middle - high) & ~mask;
            }

            return low;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong AbbrevOf(ReadOnlySpan<byte> key, int prefixLength)
    {
        unchecked
        {
            if (key.Length - prefixLength >= sizeof(ulong))
            {
                return BinaryPrimitives.ReadUInt64BigEndian(key[prefixLength..]);
            }

            ulong abbrev = 0;
            for (int i = prefixLength; i < key.Length; i++)
            {
                abbrev |= (ulong)key[i] << (56 - (8 * (i - prefixLength)));
            }

            return abbrev;
        }
    }

    private static Page* Child(Page* page, int slot)
    {
        unchecked
        {
            byte* child = VolatileAccess.Read(Children(page) + slot);
            Prefetch(child, PageBytes(page->Level - 1));
            return (Page*)child;
        }
    }

    // All cache lines are requested at once, so that their misses overlap.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Prefetch(byte* start, int bytes)
    {
        if (!Sse.IsSupported) { return; }
        unchecked
        {
            for (int at = 0; at < bytes; at += CacheLineBytes) { Sse.Prefetch0(start + at); }
        }
    }

    // Pointers are moved one by one, because a concurrent reader could see a torn pointer during a block copy.
    private static void Insert(Page* page, int slot, byte* node, Page* child)
    {
        unchecked
        {
            ulong* abbrevs = Abbrevs(page);
            nint* nodes = Nodes(page);
            for (int i = page->Count; i > slot; i--)
            {
                abbrevs[i] = abbrevs[i - 1];
                VolatileAccess.Write(nodes + i, (byte*)nodes[i - 1]);
                if (child != null) { VolatileAccess.Write(Children(page) + i, (byte*)Children(page)[i - 1]); }
            }

            abbrevs[slot] = AbbrevOf(MemTable.Key(node), page->PrefixLength);
            VolatileAccess.Write(nodes + slot, node);
            if (child != null) { VolatileAccess.Write(Children(page) + slot, (byte*)child); }
            VolatileAccess.Write(&page->Count, page->Count + 1);
        }
    }

    // After a split, the keys of a page may share a longer prefix. Recomputing the abbreviated keys reads every node of
    // the page, so it is done only if many of the abbreviated keys are equal.
    private static void ExtendPrefix(Page* page, byte* bound)
    {
        int ties = 0;
        for (int i = 1; i < page->Count; i++) { ties += Abbrevs(page)[i] == Abbrevs(page)[i - 1] ? 1 : 0; }
        if (bound == null || ties < page->Count / 2) { return; }
        int length = MemTable.Key((byte*)Nodes(page)[0]).CommonPrefixLength(MemTable.Key(bound));
        if (length == page->PrefixLength) { return; }
        page->PrefixLength = length;
        for (int i = 0; i < page->Count; i++)
        {
            Abbrevs(page)[i] = AbbrevOf(MemTable.Key((byte*)Nodes(page)[i]), length);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong* Abbrevs(Page* page) => unchecked((ulong*)(page + 1));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static nint* Nodes(Page* page) => unchecked((nint*)(Abbrevs(page) + Slots));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static nint* Children(Page* page) => unchecked(Nodes(page) + Slots);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int PageBytes(int level) => sizeof(Page) + (Slots * sizeof(ulong) * (level == 0 ? 2 : 3));

    // The bound is the first node after the child's range, or null.
    private void Split(Page* parent, int slot, byte* bound)
    {
        const int Half = Slots / 2;
        var left = (Page*)Children(parent)[slot];
        var right = (Page*)_table.Allocate(PageBytes(left->Level));
        *right = *left with { Count = Half };
        for (int i = 0; i < Half; i++)
        {
            Abbrevs(right)[i] = Abbrevs(left)[Half + i];
            Nodes(right)[i] = Nodes(left)[Half + i];
            if (left->Level > 0) { Children(right)[i] = Children(left)[Half + i]; }
        }

        ExtendPrefix(right, bound);
        Insert(parent, slot + 1, (byte*)Nodes(right)[0], right);
        VolatileAccess.Write(&left->Count, Half);
        ExtendPrefix(left, (byte*)Nodes(right)[0]);
        left->Splits++;
        _hasFilledParent |= parent->Count == Slots;
    }

    private Page* NewRoot(int level, byte* head, Page* child)
    {
        var page = (Page*)_table.Allocate(PageBytes(level));
        *page = new Page { Level = level };
        Insert(page, 0, head, child);
        return page;
    }

    // The header of a page. Arrays of abbreviated keys, nodes and (except in a leaf) children follow it in memory. A
    // child's range begins with its slot's node.
    private struct Page
    {
        public int Count;
        public int PrefixLength;
        public int Level;
        public int Splits; // The number of times that the page was split. Only the writer reads this field.
    }

    // The insertion point of one node of a group, as found by the group's descent.
    private struct Target
    {
        public Page* CurrentPage;
        public byte* Bound; // The first node after the key range of CurrentPage, or null.
        public byte* Predecessor; // The node whose link will probably change.
        public byte* TiedNode; // A node whose key the search will read, or null.
        public int Splits;
        public bool HasFullParent;
    }
}
