using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Index;

/// <summary>Stores bodies and counts the references to them.</summary>
internal sealed class BodyBook(IndexState state)
{
    /// <summary>True if the body is listed or is in the trash.</summary>
    public bool Knows(BodyId id) =>
        state.Store.TryGet(IndexRows.Body(id), out _) || state.Store.TryGet(IndexRows.Trash(id), out _);

    /// <summary>Stores a body with one reference.</summary>
    public ContentRef Add(Bucket bucket, in NewBody body)
    {
        if (body.Stored is not { } stored) { return AddInline(bucket.Slot, body.Inline.Span); }
        state.Put(IndexRows.Body(stored.Id), stored.Chunks, static (chunks, to) => to.Chunks(chunks));
        return new(ContentKind.Chunks, stored.Id);
    }

    /// <summary>Returns another reference to the same bytes. Inline bytes are copied, so they need no count.</summary>
    public ContentRef Share(ContentRef content)
    {
        if (content.Kind is ContentKind.Empty or ContentKind.Inline)
        {
            return AddInline(content.Id.Slot, BodyQueries.Inline(state.Store, content).ToArray());
        }

        ContentUse use = BodyQueries.Use(state.Store, content);
        Save(content, use with { References = use.References + 1 });
        return content;
    }

    /// <summary>Gives up a reference. The last one starts the grace period.</summary>
    public void Release(ContentRef content)
    {
        if (content.Kind == ContentKind.Inline) { state.Store.Delete(IndexRows.Inline(content)); }
        if (content.Kind is ContentKind.Empty or ContentKind.Inline) { return; }
        ContentUse use = BodyQueries.Use(state.Store, content);
        Save(content, use with { References = Math.Max(0, use.References - 1) });
        if (use.References == 1) { state.Reaper.RemoveAfterGrace(content); }
    }

    /// <summary>Keeps content until a time of the shard's clock. Returns false if it is gone.</summary>
    public bool Hold(ContentRef content, long until)
    {
        byte[] row = content.Kind == ContentKind.Parts ? IndexRows.Layout(content) : IndexRows.Body(content.Id);
        if (content.Kind is ContentKind.Empty or ContentKind.Inline) { return false; }
        if (!state.Store.TryGet(row, out _)) { return false; }
        ContentUse use = BodyQueries.Use(state.Store, content);
        Save(content, use with { HeldUntil = Math.Max(until, use.HeldUntil) });
        return true;
    }

    /// <summary>Hands the chunks of a body that is not listed to the collector.</summary>
    public void Trash(StoredBody body) =>
        state.Put(IndexRows.Trash(body.Id), body.Chunks, static (chunks, to) => to.Chunks(chunks));

    private ContentRef AddInline(ushort slot, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) { return default; }
        var content = ContentRef.Numbered(ContentKind.Inline, slot, state.NextSequence());
        state.Store.Put(IndexRows.Inline(content), bytes);
        return content;
    }

    private void Save(ContentRef content, ContentUse use)
    {
        if (use == ContentUse.Sole)
        {
            state.Store.Delete(IndexRows.Use(content));
            return;
        }

        state.Put(IndexRows.Use(content), use, static (value, to) =>
        {
            to.Number(value.References);
            to.Number(value.HeldUntil);
        });
    }
}
