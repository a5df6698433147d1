using System.Buffers.Binary;
using System.Text;
using Quorate.Core;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines;

namespace Quorate.S3.Machine.Backup;

/// <summary>Describes damaged rows. The versions whose bytes are lost are left out with those bytes.</summary>
internal static class LostRows
{
    /// <inheritdoc cref="DumpContent.DescribeLoss"/>
    public static LostRow? Describe(IStoreReader store, byte[] row)
    {
        if (IndexRows.KindOf(row) is RowKind.Current or RowKind.Version) { return new(TitleOf(store, row)); }
        if (IndexRows.KindOf(row) is not (RowKind.Inline or RowKind.Body)) { return null; }
        ushort slot = IndexRows.SlotIn(row);
        List<ContentRef> lost =
        [
            IndexRows.KindOf(row) == RowKind.Body
                ? new(ContentKind.Chunks, IndexRows.BodyIn(row))
                : ContentRef.Numbered(ContentKind.Inline, slot, NumberIn(row)),
        ];
        List<byte[]> parts =
            Find(store, slot, RowKind.Part, value => Fields.Whole(value, Part.Read).Content == lost[0]);
        lost.AddRange(parts.Select(part => ContentRef.Numbered(ContentKind.Parts, slot, NumberIn(part))));
        byte[][] versions =
            [.. Find(store, slot, RowKind.Current, IsLost), .. Find(store, slot, RowKind.Version, IsLost)];

        // Copies of an object share its content.
        string titles = string.Join(", ", versions.Select(version => TitleOf(store, version)));
        return new(titles.Length > 0 ? titles : "a part of an unfinished upload")
        {
            Dependents = [.. parts, .. versions],
        };

        bool IsLost(ReadOnlySpan<byte> value) => lost.Contains(ObjectVersion.Read("", value).Content);
    }

    private static ulong NumberIn(byte[] row) => BinaryPrimitives.ReadUInt64BigEndian(row.AsSpan(IndexRows.SlotBytes));

    private static string TitleOf(IStoreReader store, byte[] row)
    {
        string? bucket = BucketQueries.All(store).Find(one => one.Id == NumberIn(row))?.Name;
        string name = LostRow.Quote(Encoding.UTF8.GetBytes($"{bucket}/{IndexRows.KeyIn(row)}"));
        return IndexRows.KindOf(row) == RowKind.Current ? $"object {name}" : $"an older version of object {name}";
    }

    private static List<byte[]> Find(IStoreReader store, ushort slot, RowKind kind, Func<ReadOnlySpan<byte>, bool> test)
    {
        List<byte[]> found = [];
        using ICursor rows = store.OpenCursor(IndexRows.InSlot(slot, kind), IndexRows.InSlot(slot, kind + 1));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            if (test(rows.Value)) { found.Add(rows.Key.ToArray()); }
        }

        return found;
    }
}
