using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Compares a page of the index with the ledgers, and names the objects with unhealthy chunks.</summary>
internal static class ObjectCheck
{
    // A page ends with the object that reaches this number of chunks.
    private const int PageChunks = 16_384;
    private const int PageEntries = 1000;

    public static async Task<AdminPage> RunAsync(KindRequest request, VolumeClient client)
    {
        Position start = StorageAdmin.PositionOf(request, new(""), Position.Read);
        List<Entry> entries = [];
        List<(Entry Entry, ShardId Volume, ChunkId Id)> chunks = [];
        foreach (Entry entry in Entries(request.View, start).Take(PageEntries).TakeWhile(_ => chunks.Count < PageChunks))
        {
            entries.Add(entry);
            chunks.AddRange(BodyQueries.BodiesOf(request.View, entry.Content).SelectMany(
                static body => body.Chunks,
                (body, chunk) => (entry, chunk.Volume, new ChunkId(body.Id, chunk.Number))));
        }

        IEnumerable<Task<ChunkLocation[]>> asked = chunks.GroupBy(static one => one.Volume, static one => one.Id)
            .Select(ids => FindUnhealthyAsync(request, client, ids.Key, [.. ids.Distinct()]));
        ILookup<ChunkId, ChunkHealth> unhealthy = (await Task.WhenAll(asked).ConfigureAwait(false))
            .SelectMany(static found => found).ToLookup(static one => one.Id, static one => one.Health);
        IEnumerable<JsonNode> affected = chunks.Where(one => unhealthy.Contains(one.Id)).GroupBy(
            static one => one.Entry, one => unhealthy[one.Id].Max(), (entry, all) => Describe(entry, all.Max()));

        ByteWriter? next = entries.LastOrDefault()?.At.Write();
        return new([.. affected], entries.Count(static entry => !entry.IsMarker), next);
    }

    // Everything after a position: the versions and then the uploads of each bucket.
    private static IEnumerable<Entry> Entries(IReadView view, Position start)
    {
        foreach (Bucket bucket in BucketQueries.From(view, start.Bucket))
        {
            for (Position? at = bucket.Name == start.Bucket ? start : new(bucket.Name); at is not null;)
            {
                Entry[] listed = [.. List(view, bucket, at)];
                foreach (Entry entry in listed) { yield return entry; }
                at = listed is [.., var last] ? last.At : at.InUploads ? null : new(bucket.Name, InUploads: true);
            }
        }
    }

    private static IEnumerable<Entry> List(IReadView view, Bucket bucket, Position start)
    {
        var query = new ListQuery(After: start.Key);
        bool isStart = start.Key.Length == 0;
        Position At(string key, ulong id) => start with { Key = key, Id = id };
        return start.InUploads
            ? Listings.Uploads(view, bucket, query, isStart ? null : new UploadId(start.Id)).Entries.Select(one =>
                new Entry(At(one.Key, one.Id.Value), $"{one.Id}", ObjectQueries.ContentOf(bucket, one.Id)))
            : Listings.Versions(view, bucket, query, isStart ? null : new VersionId(start.Id)).Entries
                .Select(static one => one.Version)
                .Select(one => new Entry(At(one.Key, one.Sequence), $"{one.Version}", one.Content, one.IsMarker));
    }

    private static async Task<ChunkLocation[]> FindUnhealthyAsync(
        KindRequest request, VolumeClient client, ShardId volume, ChunkId[] ids)
    {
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

    private static JsonObject Describe(Entry entry, ChunkHealth health) => new()
    {
        ["state"] = health.ToString().ToLowerInvariant(),
        ["bucket"] = entry.At.Bucket,
        ["key"] = entry.At.Key,
        [entry.At.InUploads ? "uploadId" : "versionId"] = entry.Name,
    };

    // A version of an object, or a multipart upload in progress.
    private sealed record Entry(Position At, string Name, ContentRef Content, bool IsMarker = false);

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
