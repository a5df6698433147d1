using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Writes a keyspace as an RDB file. A value is written in steps, after each of which the buffer may be sent and
/// emptied, so the memory does not depend on the size of a collection.
/// </summary>
public static class RdbExport
{
    /// <summary>The usual size of a piece.</summary>
    internal const int StepBytes = 64 * 1024;

    /// <summary>Returns the pieces of the file. Each is valid until the next one is requested.</summary>
    /// <param name="shards">Readers of all shards. The first one provides the functions.</param>
    public static IEnumerable<ReadOnlyMemory<byte>> Write(IReadOnlyList<StructureReader> shards)
    {
        var to = new ByteWriter();
        ulong checksum = 0;
        foreach (ByteWriter _ in WriteAll(shards, to).Where(static buffer => buffer.Length >= StepBytes))
        {
            checksum = Crc64.Add(checksum, to.Written);
            yield return to.WrittenMemory;
            to.Clear(maxRetainedBytes: 4 * StepBytes);
        }

        to.U8((byte)RdbMark.End);
        to.U64(Crc64.Add(checksum, to.Written));
        yield return to.WrittenMemory;
    }

    /// <summary>Takes all steps of a writer, so that its buffer has the whole value.</summary>
    internal static void Finish(IEnumerable<ByteWriter> steps) => _ = steps.Count();

    private static IEnumerable<ByteWriter> WriteAll(IReadOnlyList<StructureReader> shards, ByteWriter to)
    {
        // The lowest version that can hold the data lets the most servers load it.
        to.Raw(Keys(shards).Any(static key => key.Walk.Head.FieldDeadline != 0) ? "REDIS0012"u8 : "REDIS0010"u8);
        foreach ((_, byte[] code) in FunctionBook.All(shards[0].Data))
        {
            to.U8((byte)RdbMark.Function);
            RdbOutput.String(to, code);
            yield return to;
        }

        int database = -1;
        foreach ((Dataset data, KeyWalk walk) in Keys(shards))
        {
            if (database != data.Database)
            {
                database = data.Database;
                to.U8((byte)RdbMark.Database);
                RdbOutput.Length(to, (ulong)database);
            }

            data.Begin();
            data.Memory.Clear();
            Entry entry = data.Find(database, walk.Key.ToArray()); // The loading server drops expired fields.
            if (entry.Head.Deadline != 0)
            {
                to.U8((byte)RdbMark.EndMilliseconds);
                to.U64((ulong)entry.Head.ExpiresAt);
            }

            (RdbType type, IEnumerable<ByteWriter> steps) = ValueOf(data, entry, to);
            to.U8((byte)type);
            RdbOutput.String(to, entry.Key);
            foreach (ByteWriter step in steps.Append(to)) { yield return step; }
        }
    }

    private static IEnumerable<(Dataset Data, KeyWalk Walk)> Keys(IReadOnlyList<StructureReader> shards)
    {
        for (int database = 0; database < StateHead.Databases; database++)
        {
            foreach (StructureReader shard in shards.Where(shard => shard.CountOf(database).Keys > 0))
            {
                shard.Data.Database = database;
                using var walk = new KeyWalk(shard.Data, from: 0);
                while (walk.Next()) { yield return (shard.Data, walk); }
            }
        }
    }

    private static (RdbType, IEnumerable<ByteWriter>) ValueOf(Dataset data, Entry entry, ByteWriter to) =>
        entry.Head.Type switch
        {
            KeyType.String => (RdbType.String, RdbPlain.String(entry, to)),
            KeyType.List => (RdbType.List, RdbPlain.List(data, entry, to)),
            KeyType.Set => (RdbType.Set, RdbPlain.Set(new FieldMap(data, entry), to)),
            KeyType.SortedSet => (RdbType.SortedSet, RdbPlain.SortedSet(new ScoreMap(data, entry), to)),
            KeyType.Hash => (RdbPlain.HashType(entry), RdbPlain.Hash(new HashFields(data, entry).Map, to)),
            KeyType.Stream => (RdbType.Stream70, new RdbStreamDump(new StreamLog(data, entry), to).WriteInSteps()),
            KeyType.Json or KeyType.Bloom => (RdbType.Module, RdbModule.Write(data, entry, to)),
            _ => throw Invariant.Unreachable(entry.Head.Type),
        };
}
