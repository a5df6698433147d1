using System.Globalization;
using Quorate.Core;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Determines W and R from a request's headers and the keyspace's defaults.</summary>
internal static class RequestQuorums
{
    public static int OfWrite(TableCall call, Keyspace map) => Parse(call, "quorate-write", map) ?? map.Quorums.Write;

    public static int OfRead(TableCall call, Keyspace map, bool isConsistent)
    {
        int sites = Parse(call, "quorate-read", map) ?? map.Quorums.Read;
        if (!isConsistent || map.HasRegions) { return sites; }

        // So many sites include one that has committed any acknowledged write.
        return Math.Max(sites, map.Sites.Length - Math.Min(OfWrite(call, map), map.Quorums.Write) + 1);
    }

    private static int? Parse(TableCall call, string header, Keyspace map) => call.Header(header) switch
    {
        null => null,
        "all" => map.Sites.Length,
        "majority" => (map.Sites.Length / 2) + 1,
        var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
            && count >= 1 && count <= map.Sites.Length => count,
        _ => throw DynamoDbException.Validation(
            $"The header {header} must be majority, all, or a number of sites from 1 to {map.Sites.Length}."),
    };
}
