using System.Collections.Immutable;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>The commands of Bloom filters.</summary>
internal static class BloomCommands
{
    private const string NotFound = "ERR not found";
    private const string BadData = "ERR received bad data";

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        Write("bf.add", 3, static call => Add(call, new BloomOptions(), isArray: false)),
        Read("bf.card", 2, Cardinality, "read fast bloom"),
        Read("bf.debug", 2, Describe),
        Read("bf.exists", 3, static call => Exists(call, isArray: false)),
        Read("bf.info", -2, Info, "read fast bloom"),
        Write("bf.insert", -4, Insert),
        Write("bf.loadchunk", 4, LoadChunk),
        Write("bf.madd", -3, static call => Add(call, new BloomOptions(), isArray: true)),
        Read("bf.mexists", -3, static call => Exists(call, isArray: true)),
        Write("bf.reserve", -4, Reserve, "write fast bloom"),
        Read("bf.scandump", 3, ScanDump),
    ];

    private static CommandSpec Read(string name, int arity, CommandHandler run, string categories = "read bloom") =>
        new(name, arity, "r", "1,1,1", "@1:0/1 RO", "8.0", categories, run);

    private static CommandSpec Write(string name, int arity, CommandHandler run, string categories = "write bloom") =>
        new(name, arity, "mw", "1,1,1", "@1:0/1 RW", "8.0", categories, run);

    private static void Reserve(Call call)
    {
        var options = new BloomOptions();
        if (!options.TryReadReserve(call) || !call.TryOpen(1, KeyType.Bloom, out Entry entry)) { return; }
        if (entry.IsThere) { call.Refuse("ERR item exists"); }
        else { Create(call, entry, options.Create()); }
    }

    private static void Insert(Call call)
    {
        var options = new BloomOptions();
        if (options.TryReadInsert(call)) { Add(call, options, isArray: true); }
    }

    private static void Add(Call call, BloomOptions options, bool isArray)
    {
        if (!TryOpen(call, options.MayCreate, out Entry entry)) { return; }
        BloomFilter filter = entry.IsThere ? new(call.Data, entry) : new(call.Data, entry, options.Create());
        var results = new List<bool?>();
        for (int i = options.FirstItem; i < call.Count && results is not [.., null]; i++)
        {
            results.Add(filter.Add(call[i]));
        }

        if (results.Contains(true)) { Save(call, entry, filter); }
        if (isArray) { call.Reply.Array(results.Count); }
        foreach (bool? result in results)
        {
            if (result is { } isNew) { call.Reply.Boolean(isNew); }
            else { call.Reply.Error("ERR non scaling filter is full"); }
        }
    }

    // As in Redis, a key of another type has no items.
    private static void Exists(Call call, bool isArray)
    {
        Entry entry = call.Open(1);
        BloomFilter? filter = entry.Head.Type == KeyType.Bloom ? new(call.Data, entry) : null;
        if (isArray) { call.Reply.Array(call.Count - 2); }
        for (int i = 2; i < call.Count; i++) { call.Reply.Boolean(filter?.Contains(call[i]) == true); }
    }

    private static void Cardinality(Call call)
    {
        if (!TryOpen(call, mayBeAbsent: true, out Entry entry)) { return; }
        call.Reply.Integer(entry.IsThere ? new BloomFilter(call.Data, entry).Header.Items : 0);
    }

    private static void Info(Call call)
    {
        const int Overhead = 32; // Redis counts these bytes for a filter, and twice as many for each layer.
        if (!TryOpen(call, mayBeAbsent: false, out Entry entry)) { return; }
        BloomHeader header = new BloomFilter(call.Data, entry).Header;
        List<(string Option, string Label, long? Value)> fields =
        [
            ("capacity", "Capacity", header.Layers.Sum(static layer => layer.Capacity)),
            ("size", "Size", header.Bytes + Overhead + (2 * Overhead * header.Layers.Count)),
            ("filters", "Number of filters", header.Layers.Count),
            ("items", "Number of items inserted", header.Items),
            ("expansion", "Expansion rate", header.CanScale ? header.Expansion : null),
        ];
        fields.RemoveAll(field => call.Count > 2 && !Ascii.EqualsIgnoreCase(call[2], field.Option));
        if (call.Count > 3 || fields.Count == 0)
        {
            call.Refuse(call.Count > 3 ? Errors.Arity(call.Spec.Name) : "Invalid information value");
            return;
        }

        bool hasLabels = call.Count == 2 || call.Reply.Protocol == 3;
        if (hasLabels) { call.Reply.Map(fields.Count); }
        else { call.Reply.Array(1); }

        foreach ((_, string label, long? value) in fields)
        {
            if (hasLabels) { call.Reply.Simple(Encoding.ASCII.GetBytes(label)); }
            if (value is { } number) { call.Reply.Integer(number); }
            else { call.Reply.Null(); }
        }
    }

    private static void Describe(Call call)
    {
        if (!TryOpen(call, mayBeAbsent: false, out Entry entry)) { return; }
        BloomHeader header = new BloomFilter(call.Data, entry).Header;
        call.Reply.Array(1 + header.Layers.Count);
        call.Reply.Bulk($"size:{header.Items}");
        foreach (BloomLayer layer in header.Layers)
        {
            call.Reply.Bulk(
                $"bytes:{layer.Bytes} bits:{layer.Bytes * 8} hashes:{layer.Hashes} hashwidth:64 "
                + FormattableString.Invariant($"capacity:{layer.Capacity} size:{layer.Items} ratio:{layer.Error:g6}"));
        }
    }

    // The cursor that comes with a chunk is the offset of the chunk's end, plus 1.
    private static void ScanDump(Call call)
    {
        if (!TryOpen(call, mayBeAbsent: false, out Entry entry)) { return; }
        if (!call.TryInteger(2, out long cursor, "Second argument must be numeric")) { return; }
        var filter = new BloomFilter(call.Data, entry);
        long size = cursor > 0 ? Math.Min(filter.Header.LeftInLayer(cursor - 1), BloomFilter.ChunkBytes) : 0;
        byte[] chunk = cursor == 0 ? filter.Header.ToBytes() : new byte[size];
        if (size > 0) { filter.Read((int)cursor - 1, chunk); }
        call.Reply.Array(2);
        call.Reply.Integer(cursor == 0 ? 1 : size == 0 ? 0 : cursor + size);
        call.Reply.Bulk(chunk);
    }

    private static void LoadChunk(Call call)
    {
        if (!call.TryInteger(2, out long cursor, "ERR Second argument must be numeric")) { return; }
        if (!TryOpen(call, mayBeAbsent: cursor == 1, out Entry entry)) { return; }
        if (!entry.IsThere)
        {
            if (BloomHeader.Read(call[3]) is { } header) { Create(call, entry, header); }
            else { call.Refuse(BadData); }
            return;
        }

        var filter = new BloomFilter(call.Data, entry);
        long offset = Math.Max(0, cursor) - 1 - call[3].Length;
        long room = filter.Header.LeftInLayer(offset);
        if (offset < 0) { call.Refuse(BadData); }
        else if (room == 0) { call.Refuse("ERR invalid offset - no link found"); }
        else if (room < call[3].Length) { call.Refuse("ERR invalid chunk - Too big for current filter"); }
        else
        {
            filter.Write((int)offset, call[3]);
            Save(call, entry, filter);
            call.Reply.Ok();
        }
    }

    private static bool TryOpen(Call call, bool mayBeAbsent, out Entry entry) =>
        call.TryOpen(1, KeyType.Bloom, out entry) && (entry.IsThere || mayBeAbsent || call.Refuse(NotFound));

    private static void Create(Call call, Entry entry, BloomHeader header)
    {
        Save(call, entry, new BloomFilter(call.Data, entry, header));
        call.Reply.Ok();
    }

    private static void Save(Call call, Entry entry, BloomFilter filter)
    {
        filter.Save();
        call.Notify(EventKind.Module, Encoding.ASCII.GetBytes(call.Spec.Name), entry);
    }
}
