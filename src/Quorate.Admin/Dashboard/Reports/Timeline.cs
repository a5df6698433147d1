using System.Text.Json.Nodes;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>What happened on all nodes, by numbers of its own; the oldest goes when there is too much. Numbers say when it was heard of, <c>at</c> when it was. Not for many threads.</summary>
/// <param name="most">How much is kept.</param>
internal sealed class Timeline(int most)
{
    private readonly SortedSet<(long At, long Number)> _byTime = [];
    private readonly SortedDictionary<long, JsonObject> _byNumber = [];
    private long _last;

    /// <summary>Adds something.</summary>
    /// <param name="at">Milliseconds of Unix time, by the asker's clock.</param>
    /// <param name="what">Becomes a member of the scene.</param>
    public void Add(long at, JsonObject what)
    {
        what["at"] = at;
        _byTime.Add((at, ++_last));
        _byNumber[_last] = what;
        if (_byTime.Count <= most) { return; }
        (long At, long Number) oldest = _byTime.Min;
        _byTime.Remove(oldest);
        _byNumber.Remove(oldest.Number);
    }

    /// <summary>By number; a new object.</summary>
    public JsonObject ToJson() => new(_byNumber.Select(static one => KeyValuePair.Create(one.Key.ToString(null, null), (JsonNode?)one.Value.DeepClone())));
}
