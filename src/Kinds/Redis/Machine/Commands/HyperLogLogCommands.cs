using System.Buffers;
using System.Collections.Immutable;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Sets of which only about how many elements they have is kept.</summary>
internal static class HyperLogLogCommands
{
    private const string NotOne = "WRONGTYPE Key is not a valid HyperLogLog string value.";
    private const string Corrupt = "INVALIDOBJ Corrupted HLL object detected";
    private const int MaxReadBytes = 4 * HyperLogLog.Registers; // No valid value is this long, so the rest is ignored.

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("pfadd", -2, "Fmw", "1,1,1", "@1:0/1 RW insert", "2.8.9", "write hyperloglog fast", Add),
        new("pfcount", -2, "r", "1,-1,1", "@1:-1/1 RW access", "2.8.9", "read hyperloglog slow", Count),
        new("pfdebug", 3, "amw", "2,2,1", "@2:0/1 RW access", "2.8.9", "write hyperloglog admin slow dangerous", Debug),
        new("pfmerge", -2, "mw", "1,-1,1", "@1:0/1 RW access insert; @2:-1/1 RO", "2.8.9", "write hyperloglog slow", Merge),
    ];

    private static ReadOnlySpan<byte> ValueOf(Entry entry) => entry.AsString().Prefix(MaxReadBytes);

    private static bool TryOpen(Call call, int index, out Entry entry) =>
        call.TryOpen(index, KeyType.String, out entry) &&
        (!entry.IsThere || HyperLogLog.IsOne(ValueOf(entry)) || call.Refuse(NotOne));

    private static void Add(Call call)
    {
        if (!TryOpen(call, 1, out Entry entry)) { return; }
        byte[] changed = ArrayPool<byte>.Shared.Rent(HyperLogLog.DenseBytes);
        if (!entry.IsThere) { AddToRegisters(call, entry, default); }
        else if (HyperLogLog.IsSparse(ValueOf(entry))) { AddToSparse(call, entry, changed); }
        else { AddToDense(call, entry, changed.AsSpan(0, HyperLogLog.DenseBytes)); }
        ArrayPool<byte>.Shared.Return(changed);
    }

    private static void AddToDense(Call call, Entry entry, Span<byte> changed)
    {
        ReadOnlySpan<byte> value = ValueOf(entry);
        bool isChanged = false;
        for (int i = 2; i < call.Count; i++) { HyperLogLog.AddToDense(call[i], value, changed, ref isChanged); }
        if (isChanged) { Store(call, entry, changed); }
        call.Reply.Integer(isChanged);
    }

    private static void AddToSparse(Call call, Entry entry, Span<byte> changed)
    {
        ReadOnlySpan<byte> value = ValueOf(entry);
        if (call.Count != 3 || !HyperLogLog.TryAddToSparse(call[2], value, changed, out int length))
        {
            AddToRegisters(call, entry, value);
            return;
        }

        if (length > 0) { Store(call, entry, changed[..length]); }
        call.Reply.Integer(length > 0);
    }

    private static void AddToRegisters(Call call, Entry entry, ReadOnlySpan<byte> value)
    {
        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        registers.Clear();
        bool isChanged = !entry.IsThere;
        if (entry.IsThere && !HyperLogLog.TryMerge(value, registers))
        {
            call.Refuse(Corrupt);
            return;
        }

        for (int i = 2; i < call.Count; i++) { isChanged |= HyperLogLog.Add(call[i], registers); }
        if (isChanged) { Store(call, entry, HyperLogLog.Encode(registers, isSparse: true)); }
        call.Reply.Integer(isChanged);
    }

    private static void Store(Call call, Entry entry, ReadOnlySpan<byte> value)
    {
        StringCommands.Store(call, entry, value);
        call.Notify(EventKind.String, "pfadd"u8, entry);
    }

    // Redis keeps the result in the value. Here a read writes nothing, because a write would need the log.
    private static void Count(Call call)
    {
        if (call.Count == 2)
        {
            if (!TryOpen(call, 1, out Entry entry)) { return; }
            long last = 0;
            if (!entry.IsThere || HyperLogLog.TryLastCount(ValueOf(entry), out last))
            {
                call.Reply.Integer(last);
                return;
            }

            if (!entry.Head.IsChunked && !HyperLogLog.IsSparse(entry.AsString().Body))
            {
                // Members of all releases must count the same cost, which includes a second lookup.
                call.Data.Begin();
                call.Reply.Integer(call.Data.Estimates.Of(call.Open(1).AsString().Body));
                return;
            }
        }

        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        registers.Clear();
        if (TryMerge(call, registers, out _)) { call.Reply.Integer(HyperLogLog.Count(registers)); }
    }

    // The registers of all keys together.
    private static bool TryMerge(Call call, Span<byte> registers, out bool isSparse)
    {
        isSparse = true;
        for (int i = 1; i < call.Count; i++)
        {
            call.Data.Begin();
            if (!TryOpen(call, i, out Entry entry)) { return false; }
            if (!entry.IsThere) { continue; }
            isSparse &= HyperLogLog.IsSparse(ValueOf(entry));
            if (!HyperLogLog.TryMerge(ValueOf(entry), registers)) { return call.Refuse(Corrupt); }
        }

        return true;
    }

    private static void Merge(Call call)
    {
        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        registers.Clear();
        if (!TryMerge(call, registers, out bool isSparse)) { return; }
        Store(call, call.Open(1), HyperLogLog.Encode(registers, isSparse));
        call.Reply.Ok();
    }

    private static void Debug(Call call)
    {
        if (!TryOpen(call, 2, out Entry entry)) { return; }
        if (!entry.IsThere)
        {
            call.Refuse("ERR The specified key does not exist");
            return;
        }

        if (call.Is(1, "ENCODING"u8))
        {
            call.Reply.Simple(HyperLogLog.IsSparse(ValueOf(entry)) ? "sparse"u8 : "dense"u8);
            return;
        }

        bool isDense = call.Is(1, "TODENSE"u8);
        if (!isDense && !call.Is(1, "GETREG"u8))
        {
            call.Refuse($"ERR Unknown PFDEBUG subcommand '{Encoding.Latin1.GetString(call[1])}'");
            return;
        }

        byte[] registers = new byte[HyperLogLog.Registers];
        if (!HyperLogLog.TryMerge(ValueOf(entry), registers))
        {
            call.Refuse(Corrupt);
            return;
        }

        if (isDense)
        {
            bool wasSparse = HyperLogLog.IsSparse(ValueOf(entry));
            if (wasSparse) { StringCommands.Store(call, entry, HyperLogLog.Encode(registers, isSparse: false)); }
            call.Reply.Integer(wasSparse);
            return;
        }

        call.Reply.Array(registers.Length);
        foreach (byte register in registers) { call.Reply.Integer(register); }
    }
}
