using System.Globalization;
using Quorate.Core;

namespace Quorate.Rpc.Routing;

/// <summary>
/// The path of a shard request: <c>/quorate/shards/DOOR</c>. From <see cref="FeatureLevel.OrderedLevels"/> on, a slash
/// and the caller's feature level follow. An earlier release takes that for an unknown door, and declines.
/// </summary>
internal static class ShardPath
{
    public const string Prefix = "/quorate/shards/";

    public static string Of(string door, int level) => FeatureLevel.FloorOf(level) == FeatureLevel.First
        ? Prefix + door
        : string.Concat(Prefix, door, "/", level.ToString(CultureInfo.InvariantCulture));

    /// <summary>Reads a path that has the prefix. Returns false if this build does not know its level.</summary>
    public static bool TryRead(string path, out string door, out int level)
    {
        int slash = path.IndexOf('/', Prefix.Length);
        (door, level) = (path[Prefix.Length..(slash < 0 ? path.Length : slash)], FeatureLevel.First);
        return slash < 0
            || (int.TryParse(path.AsSpan(slash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out level)
                && level <= FeatureLevel.Newest);
    }
}
