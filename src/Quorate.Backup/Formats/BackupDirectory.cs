using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Node.Files;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>One file of a directory of backups, as the catalogue has it.</summary>
/// <param name="Name">Of the file.</param>
/// <param name="Header">What its dump says of itself.</param>
/// <param name="Bytes">Its length.</param>
/// <param name="Sha256">Of all of it, in hexadecimal.</param>
/// <param name="Taken">When, in UTC.</param>
internal sealed record BackupEntry(string Name, DumpHeader Header, long Bytes, string Sha256, DateTime Taken);

/// <summary>
/// A directory of backups: files NNNNNN.dump, each a dump of everything or of the changes since the one before, and the file
/// "catalogue", lines of text, the last one the CRC-32C of those before. It is replaced as a whole, so it is the old one or the new one.
/// </summary>
internal sealed class BackupDirectory
{
    /// <summary>What the catalogue is called.</summary>
    public const string CatalogueName = "catalogue";

    private const string Format = "quorate-backup 1";
    private const string TimeFormat = "yyyy-MM-ddTHH:mm:ssZ";
    private const string Extension = ".dump";

    private BackupDirectory(RealFileSystem files, ImmutableArray<BackupEntry> entries, BackupKeys keys) =>
        (Files, Entries, Keys) = (files, entries, keys);

    /// <summary>The keys that decrypt its dumps.</summary>
    public BackupKeys Keys { get; }

    /// <summary>In the order in which they were taken.</summary>
    public ImmutableArray<BackupEntry> Entries { get; private set; }

    /// <summary>The directory's files.</summary>
    public RealFileSystem Files { get; }

    /// <summary>True if a path is a directory with the backups of one keyspace.</summary>
    public static bool IsAt(string path) => File.Exists(Path.Combine(path, CatalogueName));

    /// <summary>Reads the catalogue; a directory without one has no backups.</summary>
    /// <exception cref="CorruptFileException">The catalogue is damaged. Nothing is changed then, ever.</exception>
    public static BackupDirectory Read(string path, BackupKeys? keys = null)
    {
        var files = new RealFileSystem(path);
        string catalogue = Path.Combine(files.Root, CatalogueName);
        return new BackupDirectory(
            files, files.Exists(CatalogueName) ? Parse(File.ReadAllText(catalogue), catalogue) : [],
            keys ?? BackupKeys.None);
    }

    /// <summary>Where an entry's file is.</summary>
    public string PathOf(BackupEntry entry) => Path.Combine(Files.Root, entry.Name);

    /// <summary>Refuses a backup without a key if the newest readable file is encrypted.</summary>
    /// <exception cref="BackupKeyException">The key is missing.</exception>
    public void DemandKey()
    {
        if (Keys.Current is not null) { return; }
        foreach (string path in Entries.Reverse().Select(PathOf))
        {
            try
            {
                using FileStream file = File.OpenRead(path);
                byte[] start = BackupReader.ReadStart(file);
                if (BackupCipher.KeyIdIn(start, path) is { } key) { throw BackupKeys.Forgotten(Files.Root, key); }
                BackupCipher.DemandIntactStart(start, path);
                return;
            }
            catch (Exception e) when (e is (IOException and not BackupKeyException) or UnauthorizedAccessException)
            {
                // The file before it decides.
            }
        }
    }

    /// <summary>A name for the next file, above all that are there, whole or not.</summary>
    public string NextName()
    {
        int last = 0;
        foreach (string name in Files.List("").Concat(Entries.Select(static entry => entry.Name)))
        {
            if (int.TryParse(name.Split('.')[0], NumberStyles.None, CultureInfo.InvariantCulture, out int number) && !name.EndsWith(".part", StringComparison.Ordinal))
            {
                last = Math.Max(last, number);
            }
        }

        return (last + 1).ToString("d6", CultureInfo.InvariantCulture) + Extension;
    }

    /// <summary>Files that are whole, but that a crash kept from the catalogue; in order.</summary>
    public IEnumerable<string> Forgotten() => Files.List("")
        .Where(name => name.EndsWith(Extension, StringComparison.Ordinal) && Entries.All(entry => entry.Name != name)
            && (Entries.IsEmpty || string.CompareOrdinal(name, Entries[^1].Name) > 0));

    /// <summary>True if a dump can be the next one: it has the origin of the last one and leaves no gap.</summary>
    public bool Continues(DumpHeader header) => Entries is [.., { Header: var last }]
        ? BackupOrigin.Of(last) == BackupOrigin.Of(header) && (!header.IsIncrement || last.Revision == header.Since)
        : !header.IsIncrement;

    /// <summary>Adds a file that is in the directory and whole. Durable when this returns.</summary>
    public void Add(string name, DumpHeader header, DateTime taken)
    {
        Invariant.Holds(Continues(header), $"{name} with changes since {header.Since}");
        string path = Path.Combine(Files.Root, name);
        using FileStream file = File.OpenRead(path);
        var entry = new BackupEntry(name, header, file.Length, Convert.ToHexStringLower(SHA256.HashData(file)), taken);
        ImmutableArray<BackupEntry> entries = Entries.Add(entry);
        WriteCatalogue(entries);
        Entries = entries;
    }

    /// <summary>Reads a file and compares it with its line in the catalogue.</summary>
    /// <exception cref="CorruptFileException">It is missing, damaged, or another one.</exception>
    public DumpSummary Verify(BackupEntry entry, Catalog? catalog = null)
    {
        string path = PathOf(entry);
        if (!File.Exists(path)) { throw new CorruptFileException(path, 0, "it is missing"); }
        using (FileStream file = File.OpenRead(path))
        {
            if (file.Length != entry.Bytes) { throw new CorruptFileException(path, file.Length, $"it was {entry.Bytes} bytes long"); }
            string sha256 = Convert.ToHexStringLower(SHA256.HashData(file));
            if (sha256 != entry.Sha256) { throw new CorruptFileException(path, 0, $"its sha256 is {sha256}, and was {entry.Sha256}"); }
        }

        DumpSummary found = DumpFile.Verify(path, catalog: catalog, keys: Keys);
        return found.Header == entry.Header
            ? found
            : throw new CorruptFileException(path, 0, "it does not match its entry in the catalogue");
    }

    /// <summary>The catalogue's text.</summary>
    public static string Write(IEnumerable<BackupEntry> entries)
    {
        var text = new StringBuilder(Format).Append('\n');
        foreach (BackupEntry entry in entries)
        {
            DumpHeader header = entry.Header;
            text.Append(CultureInfo.InvariantCulture,
                $"{entry.Name} since={header.Since} revision={header.Revision} compacted={header.Compacted} cluster={header.Cluster:x16} "
                + $"bytes={entry.Bytes} sha256={entry.Sha256} taken={entry.Taken.ToString(TimeFormat, CultureInfo.InvariantCulture)} "
                + $"by={header.Program.Replace(' ', '_')}");
            if (!header.IsPlain) { text.Append(CultureInfo.InvariantCulture, $" machine={header.Machine} shard={header.Shard.Value} clock={header.Clock}"); }
            if (header.Group != default) { text.Append(CultureInfo.InvariantCulture, $" groups={header.Group.Count} slots={header.Group.Slots.Last + 1}"); } // Of the first one.
            text.Append('\n');
        }

        uint crc = Crc32C.Compute(Encoding.UTF8.GetBytes(text.ToString()));
        return text.Append(CultureInfo.InvariantCulture, $"crc32c {crc:x8}\n").ToString();
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    /// <exception cref="CorruptFileException">A byte of it is another.</exception>
    public static ImmutableArray<BackupEntry> Parse(string text, string path)
    {
        int last = text.LastIndexOf("crc32c ", StringComparison.Ordinal);
        string crc = last < 0 ? "" : $"crc32c {Crc32C.Compute(Encoding.UTF8.GetBytes(text[..last])):x8}\n";
        if (last < 0 || text[last..] != crc)
        {
            throw new CorruptFileException(path, Math.Max(0, last), "the checksum does not match");
        }

        string[] lines = text[..last].Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines[0] != Format) { throw new CorruptFileException(path, 0, $"its format is '{lines[0]}'; this version reads '{Format}'"); }
        ImmutableArray<BackupEntry>.Builder entries = ImmutableArray.CreateBuilder<BackupEntry>();
        foreach (string line in lines.Skip(1)) { entries.Add(ParseLine(line) ?? throw new CorruptFileException(path, 0, $"a line that cannot be read: {line}")); }
        return entries.DrainToImmutable();
    }

    private static BackupEntry? ParseLine(string line)
    {
        string[] parts = line.Split(' ');
        string[] names = ["since", "revision", "compacted", "cluster", "bytes", "sha256", "taken", "by", "machine", "shard", "clock", "groups", "slots"];
        const int Plain = 8; // Those that every line has.
        if (parts.Length == Plain + 1) { parts = [.. parts, "machine=1", "shard=1", "clock=0"]; }
        if (parts.Length == names.Length - 1) { parts = [.. parts, "groups=0", "slots=1"]; }
        if (parts.Length != names.Length + 1) { return null; }
        string[] values = new string[names.Length];
        for (int i = 0; i < names.Length; i++)
        {
            if (!parts[i + 1].StartsWith(names[i] + "=", StringComparison.Ordinal)) { return null; }
            values[i] = parts[i + 1][(names[i].Length + 1)..];
        }

        const NumberStyles Sign = NumberStyles.AllowLeadingSign;
        CultureInfo plain = CultureInfo.InvariantCulture;
        return long.TryParse(values[0], Sign, plain, out long since) && long.TryParse(values[1], Sign, plain, out long revision)
            && long.TryParse(values[2], Sign, plain, out long compacted)
            && ulong.TryParse(values[3], NumberStyles.AllowHexSpecifier, plain, out ulong cluster)
            && long.TryParse(values[4], Sign, plain, out long bytes)
            && DateTime.TryParseExact(
                values[6], TimeFormat, plain, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out DateTime taken)
            && int.TryParse(values[8], NumberStyles.None, plain, out int machine) && ulong.TryParse(values[9], NumberStyles.None, plain, out ulong shard)
            && long.TryParse(values[10], NumberStyles.None, plain, out long clock)
            && int.TryParse(values[11], NumberStyles.None, plain, out int groups) && int.TryParse(values[12], NumberStyles.None, plain, out int slots)
            ? new BackupEntry(
                parts[0],
                new DumpHeader(cluster, since, revision, compacted, values[7].Replace('_', ' ')) { Machine = machine, Shard = new(shard), Clock = clock, Group = new(0, groups, new(0, slots - 1)) },
                bytes, values[5], taken)
            : null;
    }

    private void WriteCatalogue(ImmutableArray<BackupEntry> entries)
    {
        const string Fresh = CatalogueName + ".part";
        if (Files.Exists(Fresh)) { Files.Delete(Fresh); }
        using (IFile file = Files.Open(Fresh, OpenMode.Create))
        {
            file.Write(0, Encoding.UTF8.GetBytes(Write(entries)));
            file.Sync();
        }

        Files.Rename(Fresh, CatalogueName);
        Files.SyncDirectory("");
    }
}
