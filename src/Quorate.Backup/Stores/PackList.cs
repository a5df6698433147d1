using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Backup;

/// <summary>Two files that backups share: consecutive new rows of one backup, and their fingerprints.</summary>
/// <param name="Generation">A random number of the backup that wrote it, so that no name is used twice.</param>
/// <param name="Number">Distinguishes the packs of a list.</param>
/// <param name="Bytes">The length of its keys and values.</param>
internal sealed record Pack(ulong Generation, int Number, long Bytes)
{
    /// <summary>The length of the rows that the backup of this list uses.</summary>
    public long LiveBytes { get; init; }

    /// <summary>A hash of the lengths and dates that its files had when they were written or last verified.</summary>
    public ulong Stamp { get; init; }

    /// <summary>The name and the label of its file of rows.</summary>
    public string RowFile => string.Create(CultureInfo.InvariantCulture, $"{Generation:x16}-{Number}.rows");

    /// <summary>The name and the label of its file of fingerprints.</summary>
    public string HashFile => Path.ChangeExtension(RowFile, "hashes");

    /// <summary>Both names.</summary>
    public IEnumerable<string> Files => [RowFile, HashFile];

    /// <summary>Finds the pack that a whole or unfinished file belongs to. Returns null for any other file.</summary>
    public static (ulong Generation, int Number)? Parse(string name) =>
        name[(name.LastIndexOf('/') + 1)..].Split('-', '.') is [var first, var second, "rows" or "hashes", ..]
        && ulong.TryParse(first, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong generation)
        && int.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? (generation, number)
            : null;
}

/// <summary>The file that lists the packs of a keyspace in one backup. Packs.md has the format.</summary>
/// <param name="Generation">That of the backup's new packs.</param>
/// <param name="IsPooled">True if the packs are in the pool, and false if the backup's folder has links.</param>
/// <param name="Packs">In the order of their numbers.</param>
internal sealed record PackList(ulong Generation, bool IsPooled, ImmutableArray<Pack> Packs)
{
    /// <summary>Ends the name of every such file.</summary>
    public const string Suffix = ".packlist";

    /// <summary>Ends the name of a folder of packs.</summary>
    public const string FolderSuffix = ".packs";

    private const string Label = "quorate pack list 1";

    /// <summary>The number of the pack that was verified last. The next backup continues below it.</summary>
    public int Verified { get; init; }

    /// <summary>The name of a keyspace's list.</summary>
    public static string NameOf(string id, string keyspace) => $"{id}/keyspace-{keyspace}{Suffix}";

    /// <summary>The folder of the packs.</summary>
    public string FolderOf(string id, string keyspace) =>
        $"{(IsPooled ? ChunkPool.Folder : id)}/keyspace-{keyspace}{FolderSuffix}";

    /// <summary>Reads a list.</summary>
    /// <exception cref="CorruptFileException">The file is damaged or missing.</exception>
    public static async Task<PackList> ReadAsync(IBackupStore store, string name, CancellationToken stop)
    {
        using FrameReader file = await FrameReader.OpenAsync(store, name, Label, sha256: null, stop);
        PackList list = Decode((await file.ReadAsync(stop)).Span) ?? throw file.Damaged("it is malformed");
        await file.ReadToEndAsync(stop);
        return list;
    }

    /// <summary>Writes the list, or replaces it at once.</summary>
    public Task WriteAsync(IBackupStore store, string name, CancellationToken stop)
    {
        var file = new FrameWriter();
        file.Begin(Label);
        ByteWriter to = file.Frame;
        to.U64(Generation);
        to.Bool(IsPooled);
        to.VarUInt((ulong)Verified);
        foreach (Pack pack in Packs)
        {
            to.U64(pack.Generation);
            to.VarUInt((ulong)pack.Number);
            to.VarUInt((ulong)pack.Bytes);
            to.VarUInt((ulong)pack.LiveBytes);
            to.U64(pack.Stamp);
        }

        file.End();
        return store.WriteAsync(name, stream => file.FlushAsync(stream, stop), stop);
    }

    private static PackList? Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        var list = new PackList(from.U64(), from.Bool(), []) { Verified = from.ReadCount(int.MaxValue) };
        List<Pack> packs = [];
        while (from.Remaining > 0)
        {
            packs.Add(new(from.U64(), from.ReadCount(int.MaxValue), from.ReadCount(int.MaxValue))
            {
                LiveBytes = from.ReadCount(int.MaxValue),
                Stamp = from.U64(),
            });
            if (packs is [.., var before, var last] && before.Number >= last.Number) { return null; }
        }

        return from.AtEnd ? list with { Packs = [.. packs] } : null;
    }
}
