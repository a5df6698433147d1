using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Points on the earth: sorted sets whose scores are places (<see cref="GeoPoint"/>).</summary>
internal static class GeoCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("geoadd", -5, "mw", "1,1,1", "@1:0/1 RW update", "3.2", "write geo slow", Add),
        new("geodist", -4, "r", "1,1,1", "@1:0/1 RO", "3.2", "read geo slow", Distance),
        new("geohash", -2, "r", "1,1,1", "@1:0/1 RO", "3.2", "read geo slow", static call => ReplyEach(call, static (reply, point) =>
        {
            Span<byte> text = stackalloc byte[GeoPoint.TextLength];
            point.WriteText(text);
            reply.Bulk(text);
        }, static reply => reply.Null())),
        new("geopos", -2, "r", "1,1,1", "@1:0/1 RO", "3.2", "read geo slow", static call => ReplyEach(call, Reply, static reply => reply.NullArray())),
        .. GeoSearchCommands.Table,
    ];

    /// <summary>Metres of a unit; false if there is no such unit.</summary>
    public static bool TryUnit(Call call, int index, out double metres)
    {
        metres = call.Is(index, "m"u8) ? 1 : call.Is(index, "km"u8) ? 1000 : call.Is(index, "ft"u8) ? 0.3048 : call.Is(index, "mi"u8) ? 1609.34 : 0;
        return metres != 0 || call.Refuse("ERR unsupported unit provided. please use M, KM, FT, MI");
    }

    /// <summary>Reads longitude and latitude.</summary>
    public static bool TryPoint(Call call, int index, out GeoPoint point)
    {
        point = default;
        if (!call.TryFloat(index, out double longitude) || !call.TryFloat(index + 1, out double latitude)) { return false; }
        point = new GeoPoint(longitude, latitude);
        return point.IsValid || call.Refuse(string.Create(CultureInfo.InvariantCulture, $"ERR invalid longitude,latitude pair {longitude:F6},{latitude:F6}"));
    }

    /// <summary>Answers the coordinates of a point.</summary>
    public static void Reply(ReplyWriter reply, GeoPoint point)
    {
        reply.Array(2);
        Coordinate(reply, point.Longitude);
        Coordinate(reply, point.Latitude);
    }

    /// <summary>Answers a distance with four decimals.</summary>
    public static void Reply(ReplyWriter reply, double distance) => reply.Bulk(Encoding.ASCII.GetBytes(distance.ToString("F4", CultureInfo.InvariantCulture)));

    private static void Coordinate(ReplyWriter reply, double degrees)
    {
        if (!reply.IsLegacy)
        {
            reply.Double(degrees);
            return;
        }

        string text = degrees.ToString("F17", CultureInfo.InvariantCulture).TrimEnd('0').TrimEnd('.');
        reply.Double(Encoding.ASCII.GetBytes(text));
    }

    private static void Add(Call call)
    {
        (bool onlyNew, bool onlyOld, bool countsChanged) = (false, false, false);
        int at = 2;
        for (; at < call.Count; at++)
        {
            if (call.Is(at, "NX"u8)) { onlyNew = true; }
            else if (call.Is(at, "XX"u8)) { onlyOld = true; }
            else if (call.Is(at, "CH"u8)) { countsChanged = true; }
            else { break; }
        }

        if ((call.Count - at) % 3 != 0 || (onlyNew && onlyOld))
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        var points = new GeoPoint[(call.Count - at) / 3];
        for (int i = 0; i < points.Length; i++)
        {
            if (!TryPoint(call, at + (3 * i), out points[i])) { return; }
        }

        if (!SortedSetCommands.TryOpen(call, 1, out Entry entry, out ScoreMap set)) { return; }
        (int added, int changed) = (0, 0);
        for (int i = 0; i < points.Length; i++)
        {
            ReadOnlySpan<byte> member = call[at + (3 * i) + 2];
            bool isThere = set.TryGet(member, out double old);
            if (isThere ? onlyNew : onlyOld) { continue; }
            if (set.Put(member, points[i].Score)) { added++; }
            else if (old != points[i].Score) { changed++; }
        }

        if (added + changed > 0)
        {
            entry.Head.Type = KeyType.SortedSet;
            set.Save();
            call.Notify(EventKind.SortedSet, "zadd"u8, entry);
        }

        call.Reply.Integer(added + (countsChanged ? changed : 0));
    }

    private static void Distance(Call call)
    {
        double metres = 1;
        if (call.Count > 5) { call.Refuse(Errors.Syntax); }
        else if ((call.Count < 5 || TryUnit(call, 4, out metres)) && SortedSetCommands.TryOpen(call, 1, out _, out ScoreMap set))
        {
            if (set.TryGet(call[2], out double first) && set.TryGet(call[3], out double second)) { Reply(call.Reply, GeoPoint.Of(first).DistanceTo(GeoPoint.Of(second)) / metres); }
            else { call.Reply.Null(); }
        }
    }

    private static void ReplyEach(Call call, Action<ReplyWriter, GeoPoint> write, Action<ReplyWriter> writeNone)
    {
        if (!SortedSetCommands.TryOpen(call, 1, out _, out ScoreMap set)) { return; }
        call.Reply.Array(call.Count - 2);
        for (int i = 2; i < call.Count; i++)
        {
            if (set.TryGet(call[i], out double score)) { write(call.Reply, GeoPoint.Of(score)); }
            else { writeNone(call.Reply); }
        }
    }
}
