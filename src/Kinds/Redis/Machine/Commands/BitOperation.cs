using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>BITOP. It reads one chunk of one source at a time, and holds only the chunks of the result.</summary>
internal static class BitOperation
{
    private const long MaxReadBytes = 512 * 1024 * 1024;
    private const string ReadsTooMuch = "ERR BITOP can read at most 512 MiB: combine fewer keys at a time";

    private enum Operation
    {
        And,
        Or,
        Xor,
        Not,
    }

    public static void Run(Call call)
    {
        Operation? named = call.Is(1, "AND"u8) ? Operation.And
            : call.Is(1, "OR"u8) ? Operation.Or
            : call.Is(1, "XOR"u8) ? Operation.Xor
            : call.Is(1, "NOT"u8) ? Operation.Not
            : null;
        if (named is not { } operation)
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        if (operation == Operation.Not && call.Count != 4)
        {
            call.Refuse("ERR BITOP NOT must be called with a single source key.");
            return;
        }

        bool mayChunk = call.Data.Level >= FeatureLevel.ChunkedStrings;
        long costBefore = call.Data.Cost;
        var result = new ChunkBuffer();
        int length = 0;
        for (int i = 3; i < call.Count; i++)
        {
            call.Data.Begin();
            if (!call.TryOpen(i, KeyType.String, out Entry entry)) { return; }
            StringValue source = entry.AsString();
            length = Math.Max(length, source.Length);
            if (operation == Operation.Not) { FillWithOnes(result, length); }
            result = operation == Operation.And && i > 3 ? Intersect(result, source) : Merge(result, source, operation);
            if (mayChunk && call.Data.Cost - costBefore > MaxReadBytes)
            {
                call.RefuseAtLimit(ReadsTooMuch);
                return;
            }
        }

        Entry target = call.Open(2);
        if (length > 0)
        {
            target.Renew(KeyType.String);
            bool isWhole = length <= (mayChunk ? StringValue.MaxWholeBytes : StringCommands.MostBytes);
            if (isWhole) { call.Data.Save(target, result.ToArray(length)); }
            else { result.Save(call.Data, target, length); }
            call.Notify(EventKind.String, "set"u8, target);
        }
        else if (call.Data.Delete(target)) { call.Notify(EventKind.Generic, "del"u8, target); }

        call.Reply.Integer(length);
    }

    // NOT is XOR with ones.
    private static void FillWithOnes(ChunkBuffer result, int length)
    {
        for (int index = 0; index < StringValue.ChunksOf(length); index++) { result.Add(index).AsSpan().Fill(0xFF); }
    }

    // Zeros in the source leave the result as it is.
    private static ChunkBuffer Merge(ChunkBuffer result, StringValue source, Operation operation)
    {
        using var walk = new StringWalk(source, 0, source.Length);
        while (walk.Next())
        {
            if (!walk.Bytes.ContainsAnyExcept((byte)0)) { continue; }
            int index = walk.Offset / StringValue.ChunkBytes;
            byte[] chunk = result.Find(index) ?? result.Add(index);
            Combine(operation == Operation.Or ? Operation.Or : Operation.Xor, walk.Bytes, chunk);
        }

        return result;
    }

    // Only chunks that both have remain.
    private static ChunkBuffer Intersect(ChunkBuffer result, StringValue source)
    {
        var common = new ChunkBuffer();
        using var walk = new StringWalk(source, 0, source.Length);
        while (walk.Next())
        {
            int index = walk.Offset / StringValue.ChunkBytes;
            if (result.Find(index) is not { } chunk) { continue; }
            Combine(Operation.And, walk.Bytes, common.Add(index, chunk));
            chunk.AsSpan(walk.Bytes.Length).Clear();
        }

        return common;
    }

    private static void Combine(Operation operation, ReadOnlySpan<byte> value, Span<byte> result)
    {
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(value);
        Span<ulong> results = MemoryMarshal.Cast<byte, ulong>(result);
        for (int i = 0; i < words.Length; i++) { results[i] = Combine(operation, words[i], results[i]); }
        for (int i = words.Length * 8; i < value.Length; i++)
        {
            result[i] = (byte)Combine(operation, value[i], result[i]);
        }
    }

    private static ulong Combine(Operation operation, ulong value, ulong result) => operation switch
    {
        Operation.And => result & value,
        Operation.Or => result | value,
        _ => result ^ value,
    };
}
