using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

/// <summary>Which of the <see cref="DirectRequests"/> an RPC takes.</summary>
internal enum DirectForm : byte
{
    /// <summary>None: every request becomes a message.</summary>
    None,

    /// <summary>A PutRequest.</summary>
    Put,

    /// <summary>A RangeRequest.</summary>
    Range,

    /// <summary>A TxnRequest.</summary>
    Txn,
}

/// <summary>
/// The hot requests, from their bytes straight to the command that goes into the log. Each method says false for whatever is rare, wrong or unknown, and
/// has then done nothing that counts: <see cref="EtcdMessages"/> has the same request as a message, and the handlers say what is wrong with it.
/// </summary>
internal static class DirectRequests
{
    private const int N = ProtoFields.AsNumber;
    private const int B = ProtoFields.AsBytes;

    /// <summary>Most conditions that are taken.</summary>
    private const int MostCompares = 4;

    /// <summary>A put that its checks let pass.</summary>
    /// <param name="request">A PutRequest.</param>
    /// <param name="command">Gets the command appended.</param>
    /// <param name="bytes">Of key and value.</param>
    public static bool TryPut(ReadOnlySpan<byte> request, ByteWriter command, out int bytes)
    {
        bool isPut = TryReadPut(request, out PutFields put);
        bytes = put.Key.Length + put.Value.Length;
        if (isPut) { KvCommand.EncodePut(command, put.Key, put.Value, put.Lease, put.PrevKv, put.IgnoreValue, put.IgnoreLease); }
        return isPut;
    }

    /// <summary>A range over one key, of now and whole.</summary>
    /// <param name="request">A RangeRequest.</param>
    /// <param name="key">The key.</param>
    /// <param name="isSerializable">This node alone may serve it.</param>
    public static bool TryGet(ReadOnlySpan<byte> request, out ReadOnlySpan<byte> key, out bool isSerializable)
    {
        key = default;
        isSerializable = false;
        var fields = new ProtoFields(request);
        while (fields.MoveNext())
        {
            switch (fields.Tag)
            {
                case (1 << 3) | B: key = fields.Bytes; break;
                case (7 << 3) | N: isSerializable = fields.Number != 0; break;
                default: return false;
            }
        }

        return !fields.Failed && !key.IsEmpty;
    }

    /// <summary>A transaction with at most one put or get on either side, and a put on one: compare and put, above all.</summary>
    /// <param name="request">A TxnRequest.</param>
    /// <param name="maxOps">The limit for lists.</param>
    /// <param name="command">Gets the command appended.</param>
    /// <param name="bytes">Of key and value of the larger put.</param>
    public static bool TryTxn(ReadOnlySpan<byte> request, int maxOps, ByteWriter command, out int bytes)
    {
        bytes = 0;
        Span<int> counts = [0, 0, 0, 0]; // By field: conditions, one list, the other.
        var fields = new ProtoFields(request);
        while (fields.MoveNext())
        {
            if (fields.Tag is not ((1 << 3) | B or (2 << 3) | B or (3 << 3) | B)) { return false; }
            counts[(int)(fields.Tag >> 3)]++;
        }

        bool isShort = counts[1] <= Math.Min(maxOps, MostCompares) && counts[2] <= 1 && counts[3] <= 1 && maxOps >= 1;
        if (fields.Failed || !isShort) { return false; }
        KvTxnEncoder.Begin(command);
        bool hasPut = false;
        for (int list = 1; list <= 3; list++)
        {
            KvTxnEncoder.Count(command, counts[list]);
            fields = new ProtoFields(request);
            while (fields.MoveNext())
            {
                if (fields.Tag >> 3 != (ulong)list) { continue; }
                if (!(list == 1 ? TryCompare(fields.Bytes, command) : TryOperation(fields.Bytes, command, ref hasPut, ref bytes))) { return false; }
            }
        }

        return hasPut;
    }

    // Not one over a range: that may look at many keys, which the general way counts first.
    private static bool TryCompare(ReadOnlySpan<byte> compare, ByteWriter command)
    {
        ulong result = 0;
        ulong target = 0;
        ReadOnlySpan<byte> key = default;
        ReadOnlySpan<byte> value = default;
        long number = 0;
        ulong operand = 0; // The field that has it: at most one.
        var fields = new ProtoFields(compare);
        while (fields.MoveNext())
        {
            switch (fields.Tag)
            {
                case (1 << 3) | N: result = fields.Number; break;
                case (2 << 3) | N: target = fields.Number; break;
                case (3 << 3) | B: key = fields.Bytes; break;
                case (4 << 3) | N or (5 << 3) | N or (6 << 3) | N or (8 << 3) | N when operand == 0:
                    (operand, number) = (fields.Tag >> 3, (long)fields.Number);
                    break;
                case (7 << 3) | B when operand == 0:
                    operand = 7;
                    value = fields.Bytes;
                    break;
                default: return false;
            }
        }

        if (fields.Failed || key.IsEmpty || result > (ulong)KvCompareResult.NotEqual || target > (ulong)KvCompareTarget.Lease) { return false; }

        // Targets have the order of their operands' fields, from 4 on. Any other field counts as not sent, hence 0 (etcd).
        if (operand != target + 4) { number = 0; }
        KvTxnEncoder.Compare(command, (KvCompareTarget)target, (KvCompareResult)result, key, rangeEnd: default, number, value);
        return true;
    }

    private static bool TryOperation(ReadOnlySpan<byte> operation, ByteWriter command, ref bool hasPut, ref int bytes)
    {
        var fields = new ProtoFields(operation);
        if (!fields.MoveNext()) { return false; }
        ulong tag = fields.Tag;
        ReadOnlySpan<byte> request = fields.Bytes;
        if (fields.MoveNext() || fields.Failed) { return false; }
        switch (tag)
        {
            case (1 << 3) | B:
                if (!TryGet(request, out ReadOnlySpan<byte> key, out _)) { return false; }
                KvTxnEncoder.Get(command, key);
                return true;
            case (2 << 3) | B:
                if (!TryReadPut(request, out PutFields put)) { return false; }
                hasPut = true;
                bytes = Math.Max(bytes, put.Key.Length + put.Value.Length);
                KvTxnEncoder.Put(command, put.Key, put.Value, put.Lease, put.PrevKv, put.IgnoreValue, put.IgnoreLease);
                return true;
            default:
                return false;
        }
    }

    private static bool TryReadPut(ReadOnlySpan<byte> request, out PutFields put)
    {
        put = default;
        var fields = new ProtoFields(request);
        while (fields.MoveNext())
        {
            switch (fields.Tag)
            {
                case (1 << 3) | B: put.Key = fields.Bytes; break;
                case (2 << 3) | B: put.Value = fields.Bytes; break;
                case (3 << 3) | N: put.Lease = (long)fields.Number; break;
                case (4 << 3) | N: put.PrevKv = fields.Number != 0; break;
                case (5 << 3) | N: put.IgnoreValue = fields.Number != 0; break;
                case (6 << 3) | N: put.IgnoreLease = fields.Number != 0; break;
                default: return false;
            }
        }

        return !fields.Failed && RequestChecks.CheckPut(put.Key, put.Value, put.Lease, put.IgnoreValue, put.IgnoreLease) == KvRefusal.None;
    }

    private ref struct PutFields
    {
        public ReadOnlySpan<byte> Key;
        public ReadOnlySpan<byte> Value;
        public long Lease;
        public bool PrevKv;
        public bool IgnoreValue;
        public bool IgnoreLease;
    }
}
