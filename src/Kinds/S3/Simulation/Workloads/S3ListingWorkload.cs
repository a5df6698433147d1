using System.Collections.Immutable;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// Clients list a bucket in small pages while others write and delete. A page counts as a read of every key in the
/// range that it covers, so it can neither miss a live key nor show a deleted one.
/// </summary>
internal sealed record S3ListingWorkload : S3Workload
{
    public override string Name => "s3-listings";

    // The characters '.' and '0' are the neighbors of the delimiter.
    protected override ImmutableArray<string> Names { get; } = ["a.", "a/1", "a/2", "a0", "b/c/1", "c/1"];

    protected override void Act(SimS3Client client, Action<SimResponse> done)
    {
        switch (client.Random.Below(10))
        {
            case < 4: Put(client, AnyKey(client), isConditional: false, done); break;
            case < 6: Delete(client, AnyKey(client), done); break;
            default: List(client, new(client.Random.Chance(1, 2), client.Random.Chance(2, 3)), done); break;
        }
    }

    private void List(SimS3Client client, Cursor cursor, Action<SimResponse> done)
    {
        long asked = Cluster.Now;
        int size = 1 + client.Random.Below(3);
        var request = new SimRequest("GET", $"/{Name}?max-keys={size}{cursor.Query}");
        Send(client, request, [], response =>
        {
            if (!response.IsSuccess)
            {
                done(response);
                return;
            }

            string xml = response.Text;
            SortedList<string, SimBody?> page = ReadPage(xml, cursor);
            bool isTruncated = SimResponse.Value(xml, "IsTruncated") == "true";
            Cluster.Demand(
                isTruncated ? page.Count == size : page.Count <= size, SimCheck.Answers,
                $"{request} returns {page.Count} entries");
            Record(page, cursor, isTruncated ? page.Keys[^1] : null, asked);
            string? token = SimResponse.Value(xml, cursor.IsVersion2 ? "NextContinuationToken" : "NextMarker");
            if (!isTruncated) { done(response); }
            else { List(client, cursor with { After = page.Keys[^1], Token = token ?? page.Keys[^1] }, done); }
        });
    }

    // A common prefix has no body.
    private SortedList<string, SimBody?> ReadPage(string xml, Cursor cursor)
    {
        var page = new SortedList<string, SimBody?>(StringComparer.Ordinal);
        foreach ((string element, string field) in new[] { ("Contents", "Key"), ("CommonPrefixes", "Prefix") })
        {
            string previous = cursor.After;
            foreach (string entry in SimResponse.Elements(xml, element))
            {
                string name = SimResponse.Value(entry, field)!;
                bool fits = string.CompareOrdinal(previous, name) < 0 && Names.Select(cursor.EntryOf).Contains(name);
                Cluster.Demand(fits, SimCheck.Answers, $"a listing returns '{name}' after '{previous}'");
                page.Add(name, field == "Key" ? Identify(SimResponse.Value(entry, "ETag")) : null);
                previous = name;
            }
        }

        return page;
    }

    private void Record(SortedList<string, SimBody?> page, Cursor cursor, string? last, long asked)
    {
        foreach (IGrouping<string, string> keys in Names.GroupBy(cursor.EntryOf))
        {
            bool isCovered = string.CompareOrdinal(cursor.After, keys.Key) < 0 &&
                (last is null || string.CompareOrdinal(keys.Key, last) <= 0);
            if (!isCovered) { continue; }
            bool isPrefix = page.TryGetValue(keys.Key, out SimBody? body) && body is null;
            foreach (string key in keys)
            {
                // A common prefix of several keys does not reveal which of them exists.
                if (!isPrefix) { RecordRead(key, body, asked); }
                else if (keys.Count() == 1) { RecordMismatch(key, null, asked); }
            }
        }
    }

    private sealed record Cursor(bool IsVersion2, bool HasDelimiter, string After = "", string? Token = null)
    {
        public string Query => (IsVersion2 ? "&list-type=2" : "") + (HasDelimiter ? "&delimiter=%2F" : "")
            + (Token is null ? "" : $"&{(IsVersion2 ? "continuation-token" : "marker")}={Uri.EscapeDataString(Token)}");

        public string EntryOf(string key) =>
            HasDelimiter && key.IndexOf('/', StringComparison.Ordinal) is >= 0 and var at ? key[..(at + 1)] : key;
    }
}
