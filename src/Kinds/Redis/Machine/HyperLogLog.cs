using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Quorate.Redis.Machine;

/// <summary>
/// A set of which only about how many elements it has can be told: 16,384 registers, stored in Redis' own bytes. Format "HYLL" | encoding u8 | 3 bytes 0 | the last count u64,
/// its highest bit set if it holds no more | registers.
/// </summary>
/// <remarks>
/// <code>
/// dense  (0)   6 bits a register, lowest first
/// sparse (1)   runs: 00nnnnnn n + 1 zeros | 01nnnnnn nnnnnnnn n + 1 zeros | 1vvvvvnn n + 1 times v + 1
/// </code>
/// The estimate is that of O. Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", algorithm 6.
/// </remarks>
internal static class HyperLogLog
{
    /// <summary>How many registers there are: a byte each in memory.</summary>
    public const int Registers = 1 << IndexBits;

    /// <summary>The length of a dense value. No value that is written here is longer.</summary>
    public const int DenseBytes = HeaderBytes + (Registers * 6 / 8);

    private const int IndexBits = 14;
    private const int HashBits = 64 - IndexBits;
    private const int HeaderBytes = 16;
    private const int MostSparseBytes = 3000; // Redis' default for hll-sparse-max-bytes.
    private const int MostSparseValue = 32;
    private const int LongestRun = 4; // Of a value.
    private const int LongestShortGap = 64;
    private const byte Sparse = 1;
    private const ulong Stale = 1UL << 63;

    /// <summary>True if a string begins as these values do.</summary>
    public static bool IsOne(ReadOnlySpan<byte> value) =>
        value.Length >= HeaderBytes && value.StartsWith("HYLL"u8) && value[4] <= Sparse && (value[4] == Sparse || value.Length == DenseBytes);

    /// <summary>True if only runs of registers are stored.</summary>
    public static bool IsSparse(ReadOnlySpan<byte> value) => value[4] == Sparse;

    /// <summary>What was counted, if nothing has changed since.</summary>
    public static bool TryLastCount(ReadOnlySpan<byte> value, out long count)
    {
        ulong stored = BinaryPrimitives.ReadUInt64LittleEndian(value[8..]);
        count = unchecked((long)stored);
        return (stored & Stale) == 0;
    }

    /// <summary>Raises registers to those of a value: they then stand for the elements of both.</summary>
    /// <returns>False if it is corrupt.</returns>
    public static bool TryMerge(ReadOnlySpan<byte> value, Span<byte> registers)
    {
        ReadOnlySpan<byte> stored = value[HeaderBytes..];
        if (IsSparse(value)) { return TryMergeRuns(stored, registers); }
        for (int i = 0; i < Registers; i += 4)
        {
            int four = stored[0] | (stored[1] << 8) | (stored[2] << 16);
            for (int j = i; j < i + 4; j++, four >>= 6) { registers[j] = Math.Max(registers[j], (byte)(four & 63)); }
            stored = stored[3..];
        }

        return true;
    }

    /// <summary>Adds an element.</summary>
    /// <returns>True if a register was raised.</returns>
    public static bool Add(ReadOnlySpan<byte> element, Span<byte> registers)
    {
        (int index, int rank) = Place(element);
        if (registers[index] >= rank) { return false; }
        registers[index] = (byte)rank;
        return true;
    }

    /// <summary>Adds an element to a dense value, and reads only its register.</summary>
    /// <param name="element">The element.</param>
    /// <param name="value">The stored value.</param>
    /// <param name="changed">Gets the bytes that <see cref="Encode"/> gives, once a register is raised.</param>
    /// <param name="isChanged">True if <paramref name="changed"/> has these bytes.</param>
    public static void AddToDense(
        ReadOnlySpan<byte> element, ReadOnlySpan<byte> value, Span<byte> changed, ref bool isChanged)
    {
        (int index, int rank) = Place(element);
        (int at, int shift) = (HeaderBytes + (index / 4 * 3), index % 4 * 6);
        ReadOnlySpan<byte> stored = isChanged ? changed[at..] : value[at..];
        int four = stored[0] | (stored[1] << 8) | (stored[2] << 16);
        if (((four >> shift) & 63) >= rank) { return; }
        if (!isChanged)
        {
            WriteHeader(changed, isSparse: false);
            value[HeaderBytes..].CopyTo(changed[HeaderBytes..]);
            isChanged = true;
        }

        WriteFour(changed[at..], (four & ~(63 << shift)) | (rank << shift));
    }

    /// <summary>Adds an element to a sparse value without unpacking its registers.</summary>
    /// <param name="element">The element.</param>
    /// <param name="value">The stored value.</param>
    /// <param name="changed">Gets the bytes that <see cref="Encode"/> gives.</param>
    /// <param name="length">The number of these bytes, or 0 if no register is raised.</param>
    /// <returns>False if the value is corrupt, or the result is not sparse.</returns>
    public static bool TryAddToSparse(
        ReadOnlySpan<byte> element, ReadOnlySpan<byte> value, Span<byte> changed, out int length)
    {
        (int index, int rank) = Place(element);
        var runs = new RunWriter(changed);
        (int register, bool isRaised, length) = (0, false, 0);
        for (int at = HeaderBytes; at < value.Length;)
        {
            if (!TryReadRun(value, ref at, out int old, out int count) || count > Registers - register)
            {
                return false;
            }

            if (index >= register && index < register + count && rank > old)
            {
                runs.Add(old, index - register);
                runs.Add(rank, 1);
                runs.Add(old, register + count - index - 1);
                isRaised = true;
            }
            else { runs.Add(old, count); }

            register += count;
        }

        return register == Registers && (!isRaised || runs.TryFinish(out length));
    }

    /// <summary>Returns the value that is stored for registers.</summary>
    /// <param name="registers">All.</param>
    /// <param name="isSparse">True to store only runs, if they are few.</param>
    public static ReadOnlySpan<byte> Encode(ReadOnlySpan<byte> registers, bool isSparse)
    {
        byte[] value = GC.AllocateUninitializedArray<byte>(DenseBytes);
        if (isSparse && TryWriteRuns(registers, value, out int length)) { return value.AsSpan(0, length); }
        WriteHeader(value, isSparse: false);
        Span<byte> stored = value.AsSpan(HeaderBytes);
        for (int i = 0; i < Registers; i += 4)
        {
            int four = registers[i] | (registers[i + 1] << 6) | (registers[i + 2] << 12) | (registers[i + 3] << 18);
            WriteFour(stored, four);
            stored = stored[3..];
        }

        return value;
    }

    /// <summary>About how many elements registers stand for.</summary>
    public static long Count(ReadOnlySpan<byte> registers)
    {
        Span<int> having = stackalloc int[64];
        having.Clear();
        int zeros = 0;
        foreach (ulong eight in MemoryMarshal.Cast<byte, ulong>(registers))
        {
            // Most registers of a small set are zero.
            zeros += 8;
            for (ulong left = eight; left != 0; left >>= 8, zeros--) { having[(int)(left & 0xFF)]++; }
        }

        having[0] += zeros;
        const double Alpha = 0.721347520444481703680; // 1 / (2 ln 2)
        double sum = Registers * Tau((Registers - having[HashBits + 1]) / (double)Registers);
        for (int i = HashBits; i >= 1; i--) { sum = (sum + having[i]) * 0.5; }
        sum += Registers * Sigma(having[0] / (double)Registers);
        return unchecked((long)Math.Round(Alpha * Registers * Registers / sum, MidpointRounding.AwayFromZero)); // Infinite for registers that no hash can give.
    }

    // An element's register, and the value to which the element raises it.
    private static (int Index, int Rank) Place(ReadOnlySpan<byte> element)
    {
        ulong hash = Hash(element);
        int zeros = BitOperations.TrailingZeroCount((hash >> IndexBits) | (1UL << HashBits));
        return ((int)(hash & (Registers - 1)), zeros + 1);
    }

    private static void WriteHeader(Span<byte> value, bool isSparse)
    {
        "HYLL"u8.CopyTo(value);
        BinaryPrimitives.WriteInt32LittleEndian(value[4..], isSparse ? Sparse : 0);
        BinaryPrimitives.WriteUInt64LittleEndian(value[8..], Stale);
    }

    // Four registers take three bytes.
    private static void WriteFour(Span<byte> to, int four)
    {
        to[0] = (byte)(four & 0xFF);
        to[1] = (byte)((four >> 8) & 0xFF);
        to[2] = (byte)(four >> 16);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryReadRun(ReadOnlySpan<byte> stored, ref int at, out int value, out int count)
    {
        int run = stored[at++];
        value = run >= 0x80 ? ((run >> 2) & 31) + 1 : 0;
        count = run >= 0x80 ? (run & 3) + 1 : run + 1;
        if (run is < 0x40 or >= 0x80) { return true; }
        if (at == stored.Length) { return false; }
        count = ((run & 0x3F) << 8) + stored[at++] + 1;
        return true;
    }

    private static bool TryMergeRuns(ReadOnlySpan<byte> stored, Span<byte> registers)
    {
        int register = 0;
        for (int at = 0; at < stored.Length;)
        {
            if (!TryReadRun(stored, ref at, out int value, out int count) || count > Registers - register)
            {
                return false;
            }

            for (int i = register; value > 0 && i < register + count; i++)
            {
                registers[i] = Math.Max(registers[i], (byte)value);
            }

            register += count;
        }

        return register == Registers;
    }

    private static bool TryWriteRuns(ReadOnlySpan<byte> registers, Span<byte> to, out int length)
    {
        var runs = new RunWriter(to);
        while (!registers.IsEmpty && !runs.HasFailed)
        {
            int count = registers.IndexOfAnyExcept(registers[0]) is >= 0 and var end ? end : registers.Length;
            runs.Add(registers[0], count);
            registers = registers[count..];
        }

        return runs.TryFinish(out length);
    }

    private static double Sigma(double x)
    {
        if (x == 1) { return double.PositiveInfinity; }
        double sum = x;
        double before;
        double weight = 1;
        do
        {
            x *= x;
            before = sum;
            sum += x * weight;
            weight += weight;
        }
        while (sum != before);
        return sum;
    }

    private static double Tau(double x)
    {
        if (x is 0 or 1) { return 0; }
        double sum = 1 - x;
        double before;
        double weight = 1;
        do
        {
            x = Math.Sqrt(x);
            before = sum;
            weight *= 0.5;
            sum -= (1 - x) * (1 - x) * weight;
        }
        while (sum != before);
        return sum / 3;
    }

    // The seed is Redis' own, so that the values of both servers can be merged.
    private static ulong Hash(ReadOnlySpan<byte> bytes) => MurmurHash.Compute(bytes, 0xADC83B19);

    // Writes a sparse value. It joins equal neighbors, so the bytes depend only on the registers.
    private ref struct RunWriter(Span<byte> to)
    {
        private readonly Span<byte> _to = to;
        private int _length = HeaderBytes;
        private int _value;
        private int _count; // The registers of _value that are not written yet.

        public bool HasFailed { get; private set; }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Add(int value, int count)
        {
            if (count == 0) { return; }
            if (value != _value) { Flush(); }
            (_value, _count) = (value, _count + count);
        }

        public bool TryFinish(out int length)
        {
            Flush();
            WriteHeader(_to, isSparse: true);
            length = _length;
            return !HasFailed;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private void Flush()
        {
            while (_count > 0)
            {
                HasFailed |= _value > MostSparseValue || _length + 2 > MostSparseBytes;
                if (HasFailed) { return; }
                int count = _value == 0 ? _count : Math.Min(_count, LongestRun);
                if (_value > 0) { _to[_length++] = (byte)(0x80 | ((_value - 1) << 2) | (count - 1)); }
                else if (count <= LongestShortGap) { _to[_length++] = (byte)(count - 1); }
                else
                {
                    BinaryPrimitives.WriteUInt16BigEndian(_to[_length..], (ushort)(0x4000 | (count - 1)));
                    _length += 2;
                }

                _count -= count;
            }
        }
    }
}
