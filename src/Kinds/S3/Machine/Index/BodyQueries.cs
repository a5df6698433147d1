using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Index;

/// <summary>Reads bodies and trash.</summary>
public static class BodyQueries
{
    // A page of bodies ends early once it has this many chunks.
    private const int MaxPageChunks = 16_384;

    /// <summary>Returns the epoch for the id of a new body.</summary>
    public static uint Epoch(IStoreReader view) => IndexHead.Read(view).Epoch;

    /// <summary>Returns inline or empty content from the view that referred to it. The view owns the bytes.</summary>
    public static ReadOnlySpan<byte> Inline(IStoreReader view, ContentRef content)
    {
        if (content.Kind == ContentKind.Empty) { return []; }
        bool exists = view.TryGet(IndexRows.Inline(content), out ReadOnlySpan<byte> bytes);
        Invariant.Holds(exists, $"the inline body {content.Id} is missing");
        return bytes;
    }

    /// <summary>Returns a body, also during its grace period; null if it is trash or unknown.</summary>
    public static StoredBody? Find(IStoreReader view, BodyId id) =>
        view.TryGet(IndexRows.Body(id), out var value) ? new(id, Fields.Whole(value, Fields.Chunks)) : null;

    /// <summary>Returns the bodies in volumes that make up some content, in order, while the view is open.</summary>
    public static IEnumerable<StoredBody> BodiesOf(IStoreReader view, ContentRef content) => content.Kind switch
    {
        ContentKind.Chunks => Find(view, content.Id) is { } body ? [body] : [],
        ContentKind.Parts => ObjectQueries.PartsOf(view, content, after: 0, IndexLimits.Parts)
            .SelectMany(part => BodiesOf(view, part.Content)),
        _ => [],
    };

    /// <summary>Returns the references to existing chunks or parts, and their hold.</summary>
    public static ContentUse Use(IStoreReader view, ContentRef content) =>
        view.TryGet(IndexRows.Use(content), out var value) ? Fields.Whole(value, ContentUse.Read) : ContentUse.Sole;

    /// <summary>True if content is in its grace period, so that <see cref="SkipGrace"/> may free space.</summary>
    public static bool HasGrace(IStoreReader view)
    {
        using ICursor rows = view.OpenPrefix([IndexRows.OfIndex, (byte)RowKind.Grace]);
        return rows.SeekFirst();
    }

    /// <summary>Returns the next bodies whose chunks must be dropped. An empty page is the end.</summary>
    public static List<StoredBody> Trash(IStoreReader view, BodyId? after = null, int max = IndexLimits.Batch)
    {
        using ICursor rows = view.OpenPrefix(IndexRows.AllTrash);
        _ = after is { } id ? rows.Seek([.. IndexRows.Trash(id), 0]) : rows.SeekFirst();
        return Page(rows, RowKind.Trash, max);
    }

    /// <summary>Returns the next listed bodies in the order of their ids. An empty page is the end.</summary>
    public static List<StoredBody> Bodies(IStoreReader view, BodyId? after = null, int max = IndexLimits.Batch)
    {
        using ICursor rows = view.OpenPrefix([IndexRows.OfSlot]);
        _ = after is { } id ? rows.Seek([.. IndexRows.Body(id), 0]) : rows.SeekFirst();
        return Page(rows, RowKind.Body, max);
    }

    /// <summary>Returns the chunks of all bodies that have a reference, while the view is open.</summary>
    public static IEnumerable<(ChunkId Id, ChunkRef Chunk)> ChunksInUse(IStoreReader view)
    {
        for (List<StoredBody> page = Bodies(view); page.Count > 0; page = Bodies(view, page[^1].Id))
        {
            foreach (StoredBody body in page.Where(body => Use(view, new(ContentKind.Chunks, body.Id)).References > 0))
            {
                foreach (ChunkRef chunk in body.Chunks) { yield return (new(body.Id, chunk.Number), chunk); }
            }
        }
    }

    private static List<StoredBody> Page(ICursor rows, RowKind kind, int max)
    {
        var bodies = new List<StoredBody>();
        int chunks = 0;
        while (rows.IsValid && bodies.Count < max && chunks < MaxPageChunks)
        {
            if (IndexRows.KindOf(rows.Key) != kind)
            {
                // Bodies are the first rows of each slot.
                rows.Seek(IndexRows.InSlot(IndexRows.SlotIn(rows.Key) + 1, kind));
                continue;
            }

            bodies.Add(new(IndexRows.BodyIn(rows.Key), Fields.Whole(rows.Value, Fields.Chunks)));
            chunks += bodies[^1].Chunks.Length;
            rows.Next();
        }

        return bodies;
    }
}
