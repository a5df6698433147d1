using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>MEMORY USAGE: bytes that a key takes in the store. Of a large collection some rows are looked at, and the others taken to be alike.</summary>
internal static class MemoryUsage
{
    private const int UsualSamples = 100;
    private const int MostSamples = 100_000;
    private const int RecordBytes = 32; // Of a record beside key and content, about.

    public static void Answer(Call call)
    {
        long samples = UsualSamples;
        if (call.Count is not (3 or 5) || (call.Count == 5 && !call.Is(3, "SAMPLES"u8)))
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        if (call.Count == 5 && !call.TryInteger(4, out samples)) { return; }
        Entry entry = call.Open(2);
        if (samples < 0) { call.Refuse(Errors.Syntax); }
        else if (!entry.IsThere) { call.Reply.Null(); }
        else { call.Reply.Integer(Of(call.Data, entry, samples == 0 ? MostSamples : Math.Min(samples, MostSamples))); }
    }

    /// <summary>Bytes of a key with all that it holds, about.</summary>
    public static long Of(Dataset data, Entry entry, long samples)
    {
        long bytes = RecordBytes + entry.Key.Length + entry.Body.Length;
        if (entry.Head.Rows == 0) { return bytes; }
        if (entry.Head.IsDetached) { return bytes + entry.Head.Count; }
        var from = new ByteWriter();
        var to = new ByteWriter();
        StoreRows.Elements(from, entry.Head.Rows, 0);
        StoreRows.Elements(to, entry.Head.Rows + 1, 0);
        using ICursor cursor = data.Store.OpenCursor(from.Written, to.Written);
        (long seen, long sum) = (0, 0);
        bool isMore = cursor.SeekFirst();
        for (; isMore && seen < samples; isMore = cursor.Next(), seen++) { sum += cursor.Key.Length + cursor.Value.Length; }
        if (!isMore) { return bytes + sum; }

        // The samples of a string stand for its bytes up to the next chunk, with the gaps between them.
        if (!entry.Head.IsCollection) { seen = Math.Max(1, StringValue.IndexIn(cursor.Key)) * StringValue.ChunkBytes; }
        return bytes + Math.Max(sum, sum * entry.Head.Count / seen);
    }
}
