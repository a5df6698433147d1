using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Looks for points in a circle or a rectangle: GEOSEARCH, and its older forms.</summary>
internal static class GeoSearchCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("georadius", -6, "mvw", "1,1,1", "@1:0/1 RO; STORE(6):0/1 OW; STOREDIST(6):0/1 OW", "3.2", "write geo slow", static call => SearchCircle(call, byMember: false, mayStore: true)),
        new("georadius_ro", -6, "r", "1,1,1", "@1:0/1 RO", "3.2.10", "read geo slow", static call => SearchCircle(call, byMember: false, mayStore: false)),
        new("georadiusbymember", -5, "mvw", "1,1,1", "@1:0/1 RO; STORE(5):0/1 OW; STOREDIST(5):0/1 OW", "3.2", "write geo slow", static call => SearchCircle(call, byMember: true, mayStore: true)),
        new("georadiusbymember_ro", -5, "r", "1,1,1", "@1:0/1 RO", "3.2.10", "read geo slow", static call => SearchCircle(call, byMember: true, mayStore: false)),
        new("geosearch", -7, "r", "1,1,1", "@1:0/1 RO", "6.2", "read geo slow", static call => Search(call, source: 1)),
        new("geosearchstore", -8, "mw", "1,2,1", "@1:0/1 OW; @2:0/1 RO", "6.2", "write geo slow", static call => Search(call, source: 2)),
    ];

    private static void SearchCircle(Call call, bool byMember, bool mayStore)
    {
        if (!SortedSetCommands.TryOpen(call, 1, out _, out ScoreMap set)) { return; }
        var query = new Query { Set = set };
        int at = byMember ? 3 : 4;
        bool isRead = byMember ? TryMember(call, 2, query) : GeoCommands.TryPoint(call, 2, out query.Center);
        isRead = isRead && ((byMember && set.Count == 0) || TrySize(call, at, query, isBox: false));
        if (isRead && TryOptions(call, at + 2, query, mayStore, isSearch: false)) { Answer(call, query); }
    }

    private static void Search(Call call, int source)
    {
        if (!SortedSetCommands.TryOpen(call, source, out _, out ScoreMap set)) { return; }
        var query = new Query { Set = set, Destination = source == 2 ? 1 : 0 };
        if (!TryOptions(call, source + 1, query, mayStore: source == 2, isSearch: true)) { return; }
        string name = Encoding.Latin1.GetString(call[0]);
        if (!query.HasCenter) { call.Refuse($"ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {name}"); }
        else if (query.Width is null) { call.Refuse($"ERR exactly one of BYRADIUS and BYBOX can be specified for {name}"); }
        else { Answer(call, query); }
    }

    private static bool TryOptions(Call call, int at, Query query, bool mayStore, bool isSearch)
    {
        for (; at < call.Count; at++)
        {
            int left = call.Count - at - 1;
            if (call.Is(at, "WITHDIST"u8)) { query.WithDistance = true; }
            else if (call.Is(at, "WITHHASH"u8)) { query.WithHash = true; }
            else if (call.Is(at, "WITHCOORD"u8)) { query.WithCoordinates = true; }
            else if (call.Is(at, "ANY"u8)) { query.TakesAny = true; }
            else if (call.Is(at, "ASC"u8)) { query.Order = 1; }
            else if (call.Is(at, "DESC"u8)) { query.Order = -1; }
            else if (call.Is(at, "COUNT"u8) && left > 0)
            {
                if (!call.TryInteger(++at, out query.Most)) { return false; }
                if (query.Most <= 0) { return call.Refuse("ERR COUNT must be > 0"); }
            }
            else if (!isSearch && mayStore && left > 0 && (call.Is(at, "STORE"u8) || call.Is(at, "STOREDIST"u8)))
            {
                query.StoresDistance = call.Is(at, "STOREDIST"u8);
                query.Destination = ++at;
            }
            else if (isSearch && mayStore && call.Is(at, "STOREDIST"u8)) { query.StoresDistance = true; }
            else if (isSearch && !query.HasCenter && left > 0 && call.Is(at, "FROMMEMBER"u8))
            {
                if (!TryMember(call, ++at, query)) { return false; }
                query.HasCenter = true;
            }
            else if (isSearch && !query.HasCenter && left > 1 && call.Is(at, "FROMLONLAT"u8))
            {
                if (!GeoCommands.TryPoint(call, at + 1, out query.Center)) { return false; }
                (query.HasCenter, at) = (true, at + 2);
            }
            else if (isSearch && query.Width is null && left > 1 && call.Is(at, "BYRADIUS"u8))
            {
                if (!TrySize(call, at + 1, query, isBox: false)) { return false; }
                at += 2;
            }
            else if (isSearch && query.Width is null && left > 2 && call.Is(at, "BYBOX"u8))
            {
                if (!TrySize(call, at + 1, query, isBox: true)) { return false; }
                at += 3;
            }
            else { return call.Refuse(Errors.Syntax); }
        }

        if (query.Destination > 0 && (query.WithDistance || query.WithHash || query.WithCoordinates))
        {
            return call.Refuse($"ERR {(isSearch ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS")} is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
        }

        return !query.TakesAny || query.Most > 0 || call.Refuse("ERR the ANY argument requires COUNT argument");
    }

    // Of a key that is not there nothing will be found, whatever is asked for.
    private static bool TryMember(Call call, int at, Query query)
    {
        if (query.Set.Count == 0) { return true; }
        if (!query.Set.TryGet(call[at], out double score)) { return call.Refuse("ERR could not decode requested zset member"); }
        query.Center = GeoPoint.Of(score);
        return true;
    }

    private static bool TrySize(Call call, int at, Query query, bool isBox)
    {
        if (!call.TryFloat(at, out double width, isBox ? "ERR need numeric width" : "ERR need numeric radius")) { return false; }
        double height = 0;
        if (isBox && !call.TryFloat(at + 1, out height, "ERR need numeric height")) { return false; }
        if (width < 0 || height < 0) { return call.Refuse(isBox ? "ERR height or width cannot be negative" : "ERR radius cannot be negative"); }
        if (!GeoCommands.TryUnit(call, at + (isBox ? 2 : 1), out query.Unit)) { return false; }
        query.Width = width * query.Unit / (isBox ? 2 : 1);
        query.Height = isBox ? height * query.Unit / 2 : null;
        return true;
    }

    private static void Answer(Call call, Query query)
    {
        List<Found> found = Find(call.Data, query);
        if (query.Destination > 0)
        {
            Store(call, query, found);
            return;
        }

        call.Reply.Array(found.Count);
        int parts = 1 + (query.WithDistance ? 1 : 0) + (query.WithHash ? 1 : 0) + (query.WithCoordinates ? 1 : 0);
        foreach (Found one in found)
        {
            if (parts > 1) { call.Reply.Array(parts); }
            call.Reply.Bulk(one.Member);
            if (query.WithDistance) { GeoCommands.Reply(call.Reply, one.Distance / query.Unit); }
            if (query.WithHash) { call.Reply.Integer((long)one.Score); }
            if (query.WithCoordinates) { GeoCommands.Reply(call.Reply, GeoPoint.Of(one.Score)); }
        }
    }

    private static List<Found> Find(Dataset data, Query query)
    {
        var found = new List<Found>();
        if (query.Set.Count == 0) { return found; }
        var shape = new GeoShape(query.Center, query.Width!.Value, query.Height);
        long enough = query.TakesAny ? query.Most : long.MaxValue;
        foreach ((ulong first, ulong end) in shape.Cells())
        {
            if (found.Count >= enough) { break; }
            new ScoreRange(ScorePlace.Of(first, isBehind: false), ScorePlace.Of(end, isBehind: false)).Visit(query.Set, (member, score) =>
            {
                if (!shape.Contains(GeoPoint.Of(score), out double distance)) { return true; }
                data.Memory.Take(CommandMemory.ElementOverhead);
                found.Add(new Found(data.Memory.Copy(member), score, distance, found.Count));
                return found.Count < enough;
            });
        }

        int order = query.Order == 0 && query.Most > 0 && !query.TakesAny ? 1 : query.Order; // The nearest are meant.
        if (order != 0)
        {
            Pacer.Sort(data.Pacer, CollectionsMarshal.AsSpan(found), (left, right) => left.Distance != right.Distance
                ? order * left.Distance.CompareTo(right.Distance)
                : left.Turn - right.Turn);
        }

        if (query.Most > 0 && found.Count > query.Most) { found.RemoveRange((int)query.Most, found.Count - (int)query.Most); }
        return found;
    }

    private static void Store(Call call, Query query, List<Found> found)
    {
        Entry entry = call.Open(query.Destination);
        bool wasThere = entry.IsThere;
        ScoreMap result = ScoreMap.Anew(call.Data, entry);
        foreach (Found one in found) { result.Put(one.Member, query.StoresDistance ? one.Distance / query.Unit : one.Score); }
        SortedSetCommands.SaveResult(call, entry, result, wasThere, call.Spec.Name == "geosearchstore" ? "geosearchstore"u8 : "georadiusstore"u8);
    }

    private readonly record struct Found(byte[] Member, double Score, double Distance, int Turn);

    private sealed class Query
    {
        public GeoPoint Center;
        public double Unit;
        public long Most; // 0: all.

        public required ScoreMap Set { get; init; }

        public bool HasCenter { get; set; }

        public double? Width { get; set; }

        public double? Height { get; set; }

        public bool WithDistance { get; set; }

        public bool WithHash { get; set; }

        public bool WithCoordinates { get; set; }

        public bool TakesAny { get; set; }

        public int Order { get; set; }

        public int Destination { get; set; }

        public bool StoresDistance { get; set; }
    }
}
