using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Quorate.Storage.Engine;

/// <summary>A B+ tree that finds a position in the sorted list of a memtable's nodes.</summary>
/// <remarks>
/// <para>
/// A page holds eight bytes of each key, taken from behind the prefix that all keys in its range share. A search
/// therefore reads a node only when those bytes are equal (Graefe and Larson, "B-tree indexes and CPU caches", 2001).
/// </para>
/// <para>
/// The writer changes pages in place and readers take no lock, so a reader may get a wrong node and must check it
/// against the list. It always gets some node: every slot that was ever counted holds a valid pointer, a page never
/// changes its level, and nothing is freed before the memtable is.
/// </para>
/// </remarks>
internal sealed unsafe class MemIndex
{
    private const int Slots = 32;
    private const int LineBytes = 64;

    private readonly MemTable _table;
    private nint _root;

    /// <param name="table">Provides the memory.</param>
    /// <param name="head">The node before all others.</param>
    public MemIndex(MemTable table, byte* head)
    {
        _table = table;
        _root = (nint)NewRoot(level: 0, head, child: null);
    }

    /// <summary>How often the writer has read a node to compare its key.</summary>
    public long KeyReads { get; private set; }

    /// <summary>Returns the last node before a version of a key, unless the writer interferes. Any thread.</summary>
    public byte* Find(ReadOnlySpan<byte> key, ulong sequence)
    {
        int reads = 0;
        for (var page = (Page*)Published.Read(ref _root); ;)
        {
            int slot = Search(page, key, sequence, ref reads);
            if (page->Level == 0) { return Published.Read(Nodes(page) + slot); }
            page = Child(page, slot);
        }
    }

    /// <summary>Returns the last node, unless the writer interferes. Any thread.</summary>
    public byte* FindLast()
    {
        var page = (Page*)Published.Read(ref _root);
        while (page->Level > 0) { page = Child(page, Published.Read(&page->Count) - 1); }
        return Published.Read(Nodes(page) + Published.Read(&page->Count) - 1);
    }

    /// <summary>Links a complete node into the list and adds it here. It is the newest version of its key.</summary>
    public void Add(byte* node)
    {
        ReadOnlySpan<byte> key = MemTable.Key(node);
        var page = (Page*)_root;
        if (page->Count == Slots)
        {
            page = NewRoot(page->Level + 1, (byte*)Nodes(page)[0], page);
            Published.Write(ref _root, (byte*)page);
        }

        // Full pages are split on the way down, so a parent always has room.
        byte* next = null;
        int reads = 0;
        while (true)
        {
            int slot = Search(page, key, ulong.MaxValue, ref reads);
            byte* bound = slot + 1 < page->Count ? (byte*)Nodes(page)[slot + 1] : next;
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

    // Returns the last slot whose node is before the version. The first one always is.
    private static int Search(Page* page, ReadOnlySpan<byte> key, ulong sequence, ref int reads)
    {
        unchecked
        {
            ulong head = HeadOf(key, page->PrefixLength);
            ulong* heads = Heads(page);
            (int low, int high) = (0, Published.Read(&page->Count));
            while (high - low > 1)
            {
                int middle = (low + high) >> 1;
                bool isBefore = heads[middle] < head;
                if (heads[middle] == head)
                {
                    reads++;
                    isBefore = MemTable.IsBefore(Published.Read(Nodes(page) + middle), key, sequence);
                }

                // The outcome is random, so arithmetic is faster than a branch.
                int mask = -(isBefore ? 1 : 0);
                low += (middle - low) & mask;
                high += (middle - high) & ~mask;
            }

            return low;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong HeadOf(ReadOnlySpan<byte> key, int skipped)
    {
        unchecked
        {
            if (key.Length - skipped >= sizeof(ulong)) { return BinaryPrimitives.ReadUInt64BigEndian(key[skipped..]); }
            ulong head = 0;
            for (int i = skipped; i < key.Length; i++) { head |= (ulong)key[i] << (56 - (8 * (i - skipped))); }
            return head;
        }
    }

    // All cache lines of a page are requested at once, so that their misses overlap.
    private static Page* Child(Page* page, int slot)
    {
        unchecked
        {
            byte* child = Published.Read(Children(page) + slot);
            if (Sse.IsSupported)
            {
                for (int at = 0; at < BytesOf(page->Level - 1); at += LineBytes) { Sse.Prefetch0(child + at); }
            }

            return (Page*)child;
        }
    }

    // Pointers move one by one, because a block copy may tear them.
    private static void Insert(Page* page, int slot, byte* node, Page* child)
    {
        unchecked
        {
            ulong* heads = Heads(page);
            nint* nodes = Nodes(page);
            for (int i = page->Count; i > slot; i--)
            {
                heads[i] = heads[i - 1];
                Published.Write(nodes + i, (byte*)nodes[i - 1]);
                if (child != null) { Published.Write(Children(page) + i, (byte*)Children(page)[i - 1]); }
            }

            heads[slot] = HeadOf(MemTable.Key(node), page->PrefixLength);
            Published.Write(nodes + slot, node);
            if (child != null) { Published.Write(Children(page) + slot, (byte*)child); }
            Published.Write(&page->Count, page->Count + 1);
        }
    }

    // A smaller range may have a longer prefix. Reading all keys again pays only if the heads tell few of them apart.
    private static void Narrow(Page* page, byte* bound)
    {
        int ties = 0;
        for (int i = 1; i < page->Count; i++) { ties += Heads(page)[i] == Heads(page)[i - 1] ? 1 : 0; }
        if (bound == null || ties < page->Count / 2) { return; }
        int length = MemTable.Key((byte*)Nodes(page)[0]).CommonPrefixLength(MemTable.Key(bound));
        if (length == page->PrefixLength) { return; }
        page->PrefixLength = length;
        for (int i = 0; i < page->Count; i++) { Heads(page)[i] = HeadOf(MemTable.Key((byte*)Nodes(page)[i]), length); }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong* Heads(Page* page) => unchecked((ulong*)(page + 1));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static nint* Nodes(Page* page) => unchecked((nint*)(Heads(page) + Slots));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static nint* Children(Page* page) => unchecked(Nodes(page) + Slots);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int BytesOf(long level) => sizeof(Page) + (Slots * sizeof(ulong) * (level == 0 ? 2 : 3));

    // The bound is the first node behind the child's range, or null.
    private void Split(Page* parent, int slot, byte* bound)
    {
        const int Half = Slots / 2;
        var left = (Page*)Children(parent)[slot];
        var right = (Page*)_table.Allocate(BytesOf(left->Level));
        *right = *left with { Count = Half };
        for (int i = 0; i < Half; i++)
        {
            Heads(right)[i] = Heads(left)[Half + i];
            Nodes(right)[i] = Nodes(left)[Half + i];
            if (left->Level > 0) { Children(right)[i] = Children(left)[Half + i]; }
        }

        Narrow(right, bound);
        Insert(parent, slot + 1, (byte*)Nodes(right)[0], right);
        Published.Write(&left->Count, Half);
        Narrow(left, (byte*)Nodes(right)[0]);
    }

    private Page* NewRoot(long level, byte* head, Page* child)
    {
        var page = (Page*)_table.Allocate(BytesOf(level));
        *page = new Page { Level = level };
        Insert(page, 0, head, child);
        return page;
    }

    // The heads, the nodes and, except in a leaf, the children follow it. A child's range begins with its slot's node.
    private struct Page
    {
        public int Count;
        public int PrefixLength;
        public long Level;
    }
}
