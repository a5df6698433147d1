using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Index;

/// <summary>Sends random commands to an index, and keeps in plain lists what the index must contain.</summary>
internal sealed class IndexModel(IndexHarness index, Prng random)
{
    // The last two have another order in UTF-16 than in UTF-8.
    private static readonly string[] Keys = ["a", "a\0", "a/", "a//b", "a/b", "a0", "b/a", "\uFF5E", "\U0001F600/a"];

    private readonly List<Entry> _versions = [];
    private readonly List<(string Key, UploadId Id, SortedList<int, NewBody> Parts)> _uploads = [];

    /// <summary>Every body in volumes that was offered to the index.</summary>
    public List<BodyId> Offered { get; } = [];

    private IEnumerable<Entry> Sorted => _versions.OrderBy(static entry => Array.IndexOf(Keys, entry.Key));

    private IEnumerable<Entry> Current => Sorted.Where(entry => IsLatest(entry) && entry.Bodies is not null);

    public void Step(bool changesVersioning)
    {
        string key = Keys[random.Below(Keys.Length)];
        Entry? some = _versions.Count > 0 ? _versions[random.Below(_versions.Count)] : null;
        switch (random.Below(16))
        {
            case < 2:
                NewBody body = NextBody();
                Add(key, index.Put(key, body).Version, [body]);
                break;
            case 2 or 3 when some?.Bodies is not null:
                Add(key, index.Ok(new CopyObject(index.Ref, key, some.Key, some.Id)).Version, some.Bodies);
                break;
            case 4: Add(key, index.Delete(key).Marker, null); break;
            case 5 or 6 or 7 when some is not null:
                Assert.Equal(some.Bodies is null, index.Delete(some.Key, some.Id).Marker is not null);
                _versions.Remove(some);
                break;
            case 8 when changesVersioning: index.Ok(new SetVersioning(index.Ref, random.Chance(2, 3))); break;
            case 9: index.Pass(IndexHarness.Grace / 2); break;
            case 10: index.Ok(new SkipGrace()); break;
            default: StepUpload(key); break;
        }
    }

    public void Check()
    {
        long bytes = _versions.Sum(static entry => entry.Bodies?.Sum(static body => body.Length) ?? 0);
        Assert.Equal(
            new(Current.Count(), _versions.Count, bytes, _uploads.Count),
            BucketQueries.Usage(index.Store, index.Bucket));
        List<ContentRef> references = [];
        foreach (Entry entry in _versions.Where(static entry => entry.Bodies is not null))
        {
            references.Add(index.Find(entry.Key, entry.Id)!.Content);
            Assert.Equal(entry.Bodies!.Select(Describe), Describe(references[^1]));
        }

        foreach ((ContentRef content, int count) in references.Where(static one => one != default).CountBy(one => one))
        {
            Assert.Equal(count, BodyQueries.Use(index.Store, content).References);
        }

        var query = new ListQuery(Pick("", "", "a", "a/"), Pick("", "/", "a/"), "", 1 + random.Below(3));
        CheckPages(
            query, Current.Select(static entry => (entry.Key, $"{entry.Id}")),
            (page, _) => Listings.Objects(index.Store, index.Bucket, page), static one => (one.Key, $"{one.Version}"));
        CheckPages(
            query, Sorted.Select(entry => (entry.Key, $"{entry.Id} {IsLatest(entry)}")),
            (page, id) => Listings.Versions(index.Store, index.Bucket, page, id is null ? null : new(id.Value)),
            static one => (one.Version.Key, $"{one.Version.Version} {one.IsLatest}"));
        CheckPages(
            query, _uploads.OrderBy(one => Array.IndexOf(Keys, one.Key)).Select(one => (one.Key, $"{one.Id}")),
            (page, id) => Listings.Uploads(index.Store, index.Bucket, page, id is null ? null : new(id.Value)),
            static one => (one.Key, $"{one.Id}"));
    }

    private static void CheckPages<T>(
        ListQuery query, IEnumerable<(string Key, string Facts)> all, Func<ListQuery, ulong?, ListPage<T>> list,
        Func<T, (string, string)> describe)
    {
        (List<T> entries, List<string> prefixes) = ([], []);
        for (ListPage<T>? page = null; page?.IsTruncated != false;)
        {
            page = list(query with { After = page?.LastKey ?? "" }, page?.LastId);
            entries.AddRange(page.Entries);
            prefixes.AddRange(page.Prefixes);
            Assert.InRange(page.Entries.Count + page.Prefixes.Count, page.IsTruncated ? query.Max : 0, query.Max);
            Assert.InRange(entries.Count + prefixes.Count, 0, 1000);
        }

        var split = all.Where(one => one.Key.StartsWith(query.Prefix, StringComparison.Ordinal))
            .Select(one => (Entry: one, Pieces: one.Key[query.Prefix.Length..].Split(query.Delimiter)))
            .ToLookup(static one => one.Pieces.Length > 1);
        Assert.Equal(split[false].Select(static one => one.Entry), entries.Select(describe));
        Assert.Equal(split[true].Select(one => query.Prefix + one.Pieces[0] + query.Delimiter).Distinct(), prefixes);
    }

    private static string Describe(NewBody body) => body.Stored?.Id.ToString() ?? Convert.ToHexString(body.Inline.Span);

    private IEnumerable<string> Describe(ContentRef content) => content.Kind switch
    {
        ContentKind.Parts => ObjectQueries.PartsOf(index.Store, content, 0, 9).SelectMany(one => Describe(one.Content)),
        ContentKind.Chunks => [$"{BodyQueries.Find(index.Store, content.Id)?.Id}"],
        _ => [Convert.ToHexString(BodyQueries.Inline(index.Store, content))],
    };

    private string Pick(params string[] texts) => texts[random.Below(texts.Length)];

    private bool IsLatest(Entry entry) => _versions.Find(other => other.Key == entry.Key) == entry;

    private NewBody NextBody()
    {
        if (random.Chance(1, 3)) { return IndexHarness.Inline(Pick("", $"{random.Next(),300}")); }
        NewBody body = index.Chunked(1 + random.Below(1000));
        Offered.Add(body.Stored!.Id);
        return body;
    }

    private void Add(string key, VersionId? id, NewBody[]? bodies)
    {
        Versioning versioning = index.Bucket.Versioning;
        Assert.Equal(versioning == Versioning.Off ? null : versioning == Versioning.Suspended, id?.IsNull);
        if (versioning != Versioning.Enabled) { _versions.RemoveAll(old => old.Key == key && old.Id.IsNull); }
        if (id is not null || bodies is not null) { _versions.Insert(0, new(key, id ?? VersionId.Null, bodies)); }
    }

    private void StepUpload(string newKey)
    {
        if (_uploads.Count < 3) { _uploads.Add((newKey, index.Ok(new CreateUpload(index.Ref, newKey)).Upload, [])); }
        int at = random.Below(_uploads.Count);
        (string key, UploadId id, SortedList<int, NewBody> parts) = _uploads[at];
        int number = 1 + random.Below(4);
        index.Ok(new PutPart(index.Ref, key, id, number, parts[number] = NextBody()));
        if (random.Chance(3, 4)) { return; }
        _uploads.RemoveAt(at);
        ImmutableArray<ListedPart> listed =
            [.. parts.Where(_ => random.Chance(2, 3)).Select(static part => new ListedPart(part.Key, part.Value.ETag))];
        IndexReply reply = index.Ok(
            listed.IsEmpty ? new AbortUpload(index.Ref, key, id) : new CompleteUpload(index.Ref, key, id, listed, 0));
        if (!listed.IsEmpty) { Add(key, reply.Version, [.. listed.Select(part => parts[part.Number])]); }
    }

    /// <summary>A version. A delete marker has no bodies.</summary>
    private sealed record Entry(string Key, VersionId Id, NewBody[]? Bodies);
}
