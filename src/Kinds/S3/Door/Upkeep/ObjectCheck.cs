using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Compares a page of the index with the ledgers, and names the objects with unhealthy chunks.</summary>
internal static class ObjectCheck
{
    // A page ends with the object that reaches this number of chunks.
    private const int PageChunks = 16_384;

    public static async Task<AdminPage> RunAsync(KindRequest request)
    {
        Position start = StorageAdmin.PositionOf(request, new(""), Position.Read);
        Bucket? bucket = BucketQueries.Find(request.View, start.Bucket)
            ?? BucketQueries.All(request.View).Find(one => string.CompareOrdinal(one.Name, start.Bucket) > 0);
        if (bucket is null) { return new([], 0, Next: null); }
        if (bucket.Name != start.Bucket) { start = new(bucket.Name); }

        List<Entry> entries = [];
        List<(Entry Entry, ShardId Volume, ChunkId Id)> chunks = [];
        foreach (Entry entry in Entries(request.View, bucket, start).TakeWhile(_ => chunks.Count < PageChunks))
        {
            entries.Add(entry);
            chunks.AddRange(BodyQueries.BodiesOf(request.View, entry.Content).SelectMany(
                static body => body.Chunks,
                (body, chunk) => (entry, chunk.Volume, new ChunkId(body.Id, chunk.Number))));
        }

        IEnumerable<Task<ChunkLocation[]>> asked = chunks.GroupBy(static one => one.Volume, static one => one.Id)
            .Select(ids => FindUnhealthyAsync(request, ids.Key, [.. ids.Distinct()]));
        ILookup<ChunkId, ChunkHealth> unhealthy = (await Task.WhenAll(asked).ConfigureAwait(false))
            .SelectMany(static found => found).ToLookup(static one => one.Id, static one => one.Health);
        IEnumerable<JsonNode> affected = chunks.Where(one => unhealthy.Contains(one.Id)).GroupBy(
            static one => one.Entry, one => unhealthy[one.Id].Max(), (entry, all) => Describe(start, entry, all.Max()));

        // No bucket has a name that ends with U+0000, so that position leads to the next bucket.
        Position next = entries is [.., var last] ? start with { Key = last.Key, Id = last.Id }
            : start.InUploads ? new(bucket.Name + '\0') : new(bucket.Name, InUploads: true);
        return new([.. affected], entries.Count(static entry => !entry.IsMarker), next.Write());
    }

    private static IEnumerable<Entry> Entries(IReadView view, Bucket bucket, Position start)
    {
        var query = new ListQuery(After: start.Key);
        bool isStart = start.Key.Length == 0;
        return start.InUploads
            ? Listings.Uploads(view, bucket, query, isStart ? null : new UploadId(start.Id)).Entries
                .Select(one => new Entry(one.Key, one.Id.Value, $"{one.Id}", ObjectQueries.ContentOf(bucket, one.Id)))
            : Listings.Versions(view, bucket, query, isStart ? null : new VersionId(start.Id)).Entries
                .Select(static one => one.Version)
                .Select(static one => new Entry(one.Key, one.Sequence, $"{one.Version}", one.Content, one.IsMarker));
    }

    private static async Task<ChunkLocation[]> FindUnhealthyAsync(KindRequest request, ShardId volume, ChunkId[] ids)
    {
        var client = new VolumeClient(request.Node);
        bool isOwn = request.Node.Keyspaces.Find(volume)?.Shard == request.Keyspace.Shard;
        List<ChunkLocation> all = await LocateAsync(ids, isFresh: false).ConfigureAwait(false);
        List<ChunkLocation> found = all.FindAll(static one => one.Health != ChunkHealth.Lost);
        ChunkId[] absent = [.. ids.Except(found.Select(static one => one.Id))];

        // The ledger's view may be older than an object, or the object may have been deleted meanwhile.
        foreach (ChunkId[] batch in absent.Chunk(LedgerCommands.MaxBatch))
        {
            List<ChunkLocation> again = await LocateAsync(batch, isFresh: true).ConfigureAwait(false);
            IndexVerdict[]? verdicts = await new IndexClient(request.Node)
                .JudgeAsync(request.Keyspace.Shard, volume, batch, isFresh: true, request.Stop).ConfigureAwait(false);
            found.AddRange(again.Where((_, i) => verdicts is null || verdicts[i].Fate == ChunkFate.Listed));
        }

        return [.. found.Where(static one => one.Health != ChunkHealth.Healthy)];

        async Task<List<ChunkLocation>> LocateAsync(ChunkId[] some, bool isFresh) =>
            (isOwn ? await client.LocateAsync(volume, some, isFresh, request.Stop).ConfigureAwait(false) : null)
            ?? [.. some.Select(static id => new ChunkLocation(id, ChunkHealth.Unavailable, []))];
    }

    private static JsonObject Describe(Position page, Entry entry, ChunkHealth health) => new()
    {
        ["state"] = health.ToString().ToLowerInvariant(),
        ["bucket"] = page.Bucket,
        ["key"] = entry.Key,
        [page.InUploads ? "uploadId" : "versionId"] = entry.Name,
    };

    // A version of an object, or a multipart upload in progress.
    private sealed record Entry(string Key, ulong Id, string Name, ContentRef Content, bool IsMarker = false);

    private sealed record Position(string Bucket, bool InUploads = false, string Key = "", ulong Id = 0)
    {
        public static Position Read(ref ByteReader reader) =>
            new(reader.Text(), reader.Bool(), reader.Text(), reader.U64());

        public ByteWriter Write()
        {
            var writer = new ByteWriter();
            writer.Text(Bucket);
            writer.Bool(InUploads);
            writer.Text(Key);
            writer.U64(Id);
            return writer;
        }
    }
}
