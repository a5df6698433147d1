using System.Numerics;
using System.Runtime.CompilerServices;

namespace Quorate.Redis.Machine.Lua;

/// <summary>A table: an array for the keys 1 to n, and a hash part that is walked in the order of insertion, so that <c>pairs</c> is the same on every replica.</summary>
/// <remarks>
/// The array grows as that of Lua 5.1 does ("The Implementation of Lua 5.0", section 4), since the length of a table with holes follows from its size.
/// Nodes form a chain for each hash; a removed key keeps its node until the next growth, so that <c>next</c> finds its way on.
/// </remarks>
public sealed class LuaTable : LuaObject
{
    // Chance makes no chain so long: with 64 equal places somebody has chosen the keys, and every access would pay for it.
    private const int LongestChain = 64;
    private const int MostSlices = 30;
    private static readonly Node[] NoNodes = new Node[1];
    private static readonly LuaValue[] Missing = new LuaValue[1];

    internal bool IsReadOnly;
    private readonly LuaRuntime _runtime;
    private LuaValue[] _array = [];
    private Node[] _nodes = NoNodes;
    private LuaTable? _metatable;
    private bool _isKept; // It belongs to KeptValues, and the running script has not changed it.
    private int _used = 1; // Nodes that have a key, and all of them if there are none.

    internal LuaTable(LuaRuntime runtime, int arraySize = 0, int hashSize = 0)
        : base(runtime.NextId())
    {
        _runtime = runtime;
        runtime.TakeBytes(ObjectBytes);
        if (arraySize + hashSize > 0) { Resize(arraySize, hashSize); }
    }

    /// <summary>What <c>#</c> answers: a border, a key with a value whose successor has none.</summary>
    public int Length
    {
        get
        {
            int size = _array.Length;
            if (size > 0 && _array[size - 1].Object is null) { return Border(0, size, inArray: true); }
            if (_nodes == NoNodes) { return size; }
            int low = size;
            int high = size + 1;
            while (Get(high).Object is not null)
            {
                low = high;
                if (high > int.MaxValue / 2) { return low; }
                high *= 2;
            }

            return Border(low, high, inArray: false);
        }
    }

    internal static int ObjectBytes => 80;

    internal LuaTable? Metatable
    {
        get => _metatable;
        set
        {
            if (_isKept) { Preserve(); }
            _metatable = value;
        }
    }

    /// <summary>The value of a key, without metamethods; nil if there is none.</summary>
    public LuaValue this[in LuaValue key]
    {
        get => Get(key);
        set => Set(key, value);
    }

    /// <summary>The value of a field.</summary>
    public LuaValue this[string key]
    {
        get => _nodes == NoNodes ? default : Get(new LuaString(System.Text.Encoding.UTF8.GetBytes(key)));
        set => Set(new LuaValue(key), value);
    }

    /// <summary>The value at a place of the array, from 1.</summary>
    public LuaValue this[int index]
    {
        get => Get((double)index);
        set => Set(new LuaValue((double)index), value);
    }

    /// <summary>Goes on to the next key that has a value.</summary>
    /// <param name="key">Nil for the first; becomes nil after the last.</param>
    /// <param name="value">Its value.</param>
    /// <returns>False if <paramref name="key"/> was none of this table.</returns>
    public bool TryNext(ref LuaValue key, out LuaValue value)
    {
        value = default;
        int place = PlaceAfter(key);
        if (place < 0) { return false; }
        for (; place < _array.Length; place++)
        {
            if (_array[place].Object is null) { continue; }
            key = new LuaValue(place + 1.0);
            value = _array[place];
            return true;
        }

        int end = _nodes == NoNodes ? 0 : _used;
        for (int i = place - _array.Length; i < end; i++)
        {
            if (_nodes[i].Value.Object is null) { continue; }
            key = _nodes[i].Key;
            value = _nodes[i].Value;
            return true;
        }

        key = default;
        return true;
    }

    internal ref readonly LuaValue Get(in LuaValue key)
    {
        if (key.Object is LuaString text) { return ref Get(text); }
        if (key.Object == Marks.Number) { return ref Get(key.Double); }
        return ref Value(key.Object is null ? -1 : Find(key, HashOf(key)));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal ref readonly LuaValue Get(double key)
    {
        LuaValue[] array = _array;
        int index = unchecked(double.ConvertToIntegerNative<int>(key) - 1);
        if (index >= 0 && index < array.Length && index + 1 == key) { return ref array[index]; }
        return ref GetByHash(key);
    }

    internal ref readonly LuaValue Get(LuaString key)
    {
        Node[] nodes = _nodes;
        int hash = key.Hash;
        for (int i = nodes[hash & (nodes.Length - 1)].First - 1; i >= 0; i = nodes[i].Next - 1)
        {
            ref Node node = ref nodes[i];
            if (node.Key.Object == key || (node.Hash == hash && node.Key.Object is LuaString other && other.IsSame(key))) { return ref node.Value; }
        }

        return ref Missing[0];
    }

    /// <summary>Sets a value without metamethods. The key is neither nil nor NaN, and the table not read-only: callers have words for that.</summary>
    internal void Set(in LuaValue key, in LuaValue value)
    {
        if (_isKept) { Preserve(); }
        int hash;
        if (key.Object == Marks.Number)
        {
            int index = unchecked(double.ConvertToIntegerNative<int>(key.Double) - 1);
            if (index >= 0 && index < _array.Length && index + 1 == key.Double)
            {
                _array[index] = value;
                return;
            }

            hash = HashOf(key.Double);
        }
        else { hash = HashOf(key); }

        int place = Find(key, hash);
        if (place >= 0) { _nodes[place].Value = value; }
        else if (value.Object is not null) { Insert(key, hash, value); }
    }

    /// <summary>Sets the values from a place on: what a constructor lists.</summary>
    internal void SetRange(int first, ReadOnlySpan<LuaValue> values)
    {
        int last = first + values.Length - 1;
        if (last > _array.Length) { Resize(last, _nodes == NoNodes ? 0 : _nodes.Length); }
        values.CopyTo(_array.AsSpan(first - 1));
    }

    // Whether the value of an existing key could be replaced. False: the slow way must look at metatables, or make room.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal bool TryReplace(double key, in LuaValue value)
    {
        LuaValue[] array = _array;
        int index = unchecked(double.ConvertToIntegerNative<int>(key) - 1);
        if (index < 0 || index >= array.Length || index + 1 != key || IsReadOnly || _isKept) { return false; }
        ref LuaValue place = ref array[index];
        if (place.Object is null && Metatable is not null) { return false; }
        place = value;
        return true;
    }

    internal bool TryReplace(LuaString key, in LuaValue value)
    {
        ref LuaValue place = ref Unsafe.AsRef(in Get(key));
        if (place.Object is null || IsReadOnly || _isKept) { return false; }
        place = value;
        return true;
    }

    /// <summary>Takes the table and all that hang on it out of scripts' reach.</summary>
    internal void Protect()
    {
        if (IsReadOnly) { return; }
        IsReadOnly = true;
        Metatable?.Protect();
        foreach (LuaValue value in _array) { value.Table?.Protect(); }
        foreach (Node node in _nodes) { node.Value.Table?.Protect(); }
    }

    /// <summary>Makes it one of <see cref="KeptValues"/>, and lists the values that it refers to.</summary>
    internal void Keep(Stack<LuaValue> referred)
    {
        _isKept = true;
        referred.Push(new LuaValue((object?)_metatable));
        foreach (LuaValue value in _array) { referred.Push(value); }
        foreach (Node node in _nodes)
        {
            referred.Push(node.Key);
            referred.Push(node.Value);
        }
    }

    // The script changes copies of the same sizes, so it allocates and iterates as it would in a new table.
    private void Preserve()
    {
        (LuaValue[] array, Node[] nodes, int used, LuaTable? metatable) = (_array, _nodes, _used, _metatable);
        _runtime.AfterRun.Add(
            () => (_array, _nodes, _used, _metatable, _isKept) = (array, nodes, used, metatable, true));
        (_array, _nodes, _isKept) = ([.. array], nodes == NoNodes ? nodes : [.. nodes], false);
    }

    private static int HashOf(double number)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(number + 0.0); // -0 is 0.
        return unchecked((int)((bits * 0x9E3779B97F4A7C15) >> 32));
    }

    private static int HashOf(in LuaValue key) => key.Object switch
    {
        LuaString text => text.Hash,
        LuaObject thing => unchecked(thing.Id * (int)0x9E3779B1),
        _ => key.IsNumber ? HashOf(key.Double) : key.IsTrue ? 1 : 2,
    };

    private ref LuaValue Value(int place) => ref place < 0 ? ref Missing[0] : ref _nodes[place].Value;

    private ref readonly LuaValue GetByHash(double key) => ref Value(_nodes == NoNodes ? -1 : Find(new LuaValue(key), HashOf(key)));

    private int Find(in LuaValue key, int hash)
    {
        Node[] nodes = _nodes;
        for (int i = nodes[hash & (nodes.Length - 1)].First - 1; i >= 0; i = nodes[i].Next - 1)
        {
            if (nodes[i].Hash == hash && nodes[i].Key.IsSame(key)) { return i; }
        }

        return -1;
    }

    private void Insert(in LuaValue key, int hash, in LuaValue value)
    {
        if (_used == _nodes.Length)
        {
            Grow(key);
            Set(key, value);
            return;
        }

        int length = 0;
        ref int first = ref _nodes[hash & (_nodes.Length - 1)].First;
        for (int i = first - 1; i >= 0; i = _nodes[i].Next - 1)
        {
            if (++length >= LongestChain) { throw new LuaLimitException("keys of a table that share one hash"); }
        }

        ref Node node = ref _nodes[_used++];
        node.Key = key;
        node.Value = value;
        node.Hash = hash;
        node.Next = first;
        first = _used;
    }

    // Makes room for a key: the array gets the greatest size of which more than half is in use.
    private void Grow(in LuaValue key)
    {
        Span<int> slices = stackalloc int[MostSlices + 1]; // Of whole numbers above 2^(i-1), up to 2^i.
        slices.Clear();
        Count(slices, key);
        int all = 1;
        int whole = 0;
        for (int i = 0; i < _array.Length; i++)
        {
            if (_array[i].Object is null) { continue; }
            slices[Slice(i + 1)]++;
            all++;
        }

        if (_nodes != NoNodes)
        {
            foreach (ref Node node in _nodes.AsSpan(0, _used))
            {
                if (node.Value.Object is null) { continue; }
                Count(slices, node.Key);
                all++;
            }
        }

        foreach (int count in slices) { whole += count; }
        int size = 0;
        int inArray = 0;
        int below = 0;
        for (int i = 0; i <= MostSlices && (1 << i) / 2 < whole; i++)
        {
            below += slices[i];
            if (slices[i] == 0 || below <= (1 << i) / 2) { continue; }
            size = 1 << i;
            inArray = below;
        }

        Resize(size, all - inArray);
    }

    private static int Slice(int key) => key == 1 ? 0 : BitOperations.Log2((uint)key - 1) + 1;

    private static void Count(Span<int> slices, in LuaValue key)
    {
        if (key.IsNumber && key.Double is >= 1 and <= 1 << MostSlices && key.Double == Math.Floor(key.Double)) { slices[Slice((int)key.Double)]++; }
    }

    private void Resize(int arraySize, int hashSize)
    {
        int capacity = hashSize == 0 ? 0 : (int)BitOperations.RoundUpToPowerOf2((uint)hashSize);
        LuaValue[] array = _array;
        Node[] nodes = _nodes;
        int used = nodes == NoNodes ? 0 : _used;
        _runtime.TakeBytes((arraySize == array.Length ? 0 : 16L * arraySize) + (48L * capacity));
        if (arraySize != array.Length)
        {
            _array = new LuaValue[arraySize];
            array.AsSpan(0, Math.Min(arraySize, array.Length)).CopyTo(_array);
        }

        _nodes = capacity == 0 ? NoNodes : new Node[capacity];
        _used = capacity == 0 ? 1 : 0;
        for (int i = arraySize; i < array.Length; i++)
        {
            if (array[i].Object is not null) { Set(new LuaValue(i + 1.0), array[i]); }
        }

        foreach (ref Node node in nodes.AsSpan(0, used))
        {
            if (node.Value.Object is not null) { Set(node.Key, node.Value); }
        }
    }

    private int Border(int low, int high, bool inArray)
    {
        while (high - low > 1)
        {
            int middle = low + ((high - low) / 2);
            if ((inArray ? _array[middle - 1] : Get((double)middle)).Object is null) { high = middle; } else { low = middle; }
        }

        return low;
    }

    private int PlaceAfter(in LuaValue key)
    {
        if (key.Object is null) { return 0; }
        if (key.Object == Marks.Number)
        {
            int index = unchecked(double.ConvertToIntegerNative<int>(key.Double));
            if (index >= 1 && index <= _array.Length && index == key.Double) { return index; }
        }

        int place = Find(key, HashOf(key));
        return place < 0 ? -1 : _array.Length + place + 1;
    }

    private struct Node
    {
        public LuaValue Key;
        public LuaValue Value;
        public int Hash;
        public int Next; // In this chain; one more than its place, so that 0 is none.
        public int First; // The chain that begins at this place of the hash.
    }
}
