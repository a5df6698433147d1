using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>The length and checksum of a file of a backup.</summary>
/// <param name="Bytes">Its length.</param>
/// <param name="Sha256">The SHA-256 of the whole file, in hexadecimal.</param>
internal sealed record BackupFile(long Bytes, string Sha256);

/// <summary>A keyspace in a backup.</summary>
/// <param name="Settings">Its name and settings.</param>
/// <param name="Shards">The number of its shards.</param>
/// <param name="Revision">The revision or log entry of its first shard.</param>
/// <param name="File">Its dump, or the map of its <see cref="Rows"/>.</param>
internal sealed record KeyspaceBackup(KeyspaceSettings Settings, int Shards, long Revision, BackupFile File)
{
    /// <summary>Its chunks in the pool of the place; null if the dump has all its data.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BackupChunks? Chunks { get; init; }

    /// <summary>Its rows in packs; null if its file is a dump.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BackupChunks? Rows { get; init; }

    /// <summary>The length of its file, its rows and its chunks.</summary>
    [JsonIgnore]
    public long Bytes => File.Bytes + (Rows?.Bytes ?? 0) + (Chunks?.Bytes ?? 0);

    /// <summary>The part of <see cref="Bytes"/> that the place did not have yet.</summary>
    [JsonIgnore]
    public long CopiedBytes => File.Bytes + (Rows?.CopiedBytes ?? 0) + (Chunks?.CopiedBytes ?? 0);
}

/// <summary>The chunks or the rows of a keyspace, which a backup shares with others.</summary>
/// <param name="Bytes">Their total length.</param>
/// <param name="CopiedBytes">The length of those that the place did not have yet.</param>
internal sealed record BackupChunks(long Bytes, long CopiedBytes)
{
    /// <summary>The date of the oldest file that the backup has taken over, by the store's clock.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTime? SharedSince { get; init; }
}

/// <summary>Describes a complete backup of a cluster. DESIGN.md has the format.</summary>
/// <param name="Format">The version of the format.</param>
/// <param name="Id">The name of the backup's folder.</param>
/// <param name="Cluster">The id of the cluster, as 16 hexadecimal digits.</param>
/// <param name="Program">The program that wrote the backup.</param>
/// <param name="Origin"><see cref="Manual"/>, <see cref="Scheduled"/> or <see cref="Exported"/>.</param>
/// <param name="Started">When the backup started, in UTC.</param>
/// <param name="Finished">When its last dump was stored, in UTC.</param>
/// <param name="Notes">Sentences that the operator must read before relying on the backup.</param>
/// <param name="Keyspaces">The keyspaces.</param>
internal sealed record BackupManifest(
    int Format, string Id, string Cluster, string Program, string Origin, DateTime Started, DateTime Finished,
    ImmutableArray<string> Notes, ImmutableArray<KeyspaceBackup> Keyspaces)
{
    /// <summary>The origin of a backup that a command took.</summary>
    public const string Manual = "manual";

    /// <summary>The origin of a backup that the cluster took on its schedule.</summary>
    public const string Scheduled = "schedule";

    /// <summary>The origin of a backup that was read from the directory of a stopped member.</summary>
    public const string Exported = "export";

    /// <summary>The format of a backup that has a dump of each keyspace.</summary>
    public const int DumpFormat = 1;

    /// <summary>The format of a backup with packs. Release 4 refuses to read it, and to prune its place.</summary>
    public const int PackFormat = 2;

    private const int HashDigits = 2 * SHA256.HashSizeInBytes;
    private const long MaxFileBytes = 1L << 45; // The lengths of all files can be added up.
    private const long MaxChunkBytes = 1L << 48;

    /// <summary>True if all shards are from one moment.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Together { get; init; }

    /// <summary>True if damaged data was skipped. The notes name it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool LacksData { get; init; }

    /// <summary>No write in the backup is later than this time, in UTC; null if it was not recorded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTime? Moment { get; init; }

    /// <summary>True if its place is incremental, so that later backups there may have packs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AllowsPacks { get; init; }

    /// <summary>The ids in the cluster's <see cref="SeedBook"/>; null if they were not recorded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public byte[]? SeedSteps { get; init; }

    /// <summary>The key with which all files of the backup are encrypted; null if they are not.</summary>
    internal MasterKey? Key { get; init; }

    /// <summary>The total length of the backup's files, without the manifest.</summary>
    [JsonIgnore]
    public long Bytes => Keyspaces.Sum(static keyspace => keyspace.Bytes);

    /// <summary>The part of <see cref="Bytes"/> that the place did not have yet.</summary>
    [JsonIgnore]
    public long CopiedBytes => Keyspaces.Sum(static keyspace => Math.Min(keyspace.Bytes, keyspace.CopiedBytes));

    /// <summary>The date of the oldest file that the backup has taken over; null if none was recorded.</summary>
    [JsonIgnore]
    public DateTime? SharedSince =>
        Keyspaces.SelectMany(static one => (BackupChunks?[])[one.Rows, one.Chunks]).Min(static one => one?.SharedSince);

    private static ReadOnlySpan<byte> BeforeHash => ",\n  \"sha256\": \""u8;

    private static ReadOnlySpan<byte> AfterHash => "\"\n}\n"u8;

    /// <summary>Reads what <see cref="Encode"/> wrote.</summary>
    /// <param name="bytes">The content of the file.</param>
    /// <param name="path">The file, for messages.</param>
    /// <exception cref="CorruptFileException">It is damaged, or has an unknown format.</exception>
    public static BackupManifest Decode(ReadOnlySpan<byte> bytes, string path)
    {
        int length = bytes.Length - BeforeHash.Length - HashDigits - AfterHash.Length;
        if (length < 0 || !bytes[length..].SequenceEqual(EndOf(bytes[..length])))
        {
            throw new CorruptFileException(path, Math.Max(0, length), "the checksum does not match");
        }

        try
        {
            var reader = new Utf8JsonReader(bytes);
            JsonElement json = JsonElement.ParseValue(ref reader);
            if (json.TryGetProperty("format", out JsonElement format) && format.GetRawText() is not ("1" or "2"))
            {
                throw new CorruptFileException(path, 0, "it has a newer format than this version reads");
            }

            return json.Deserialize(ManifestJson.Default.BackupManifest) is { } manifest && manifest.IsValid()
                ? manifest
                : throw new CorruptFileException(path, 0, "it lists an invalid keyspace");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException) // The latter: it is no object.
        {
            throw new CorruptFileException(path, 0, e.Message);
        }
    }

    /// <summary>Writes a JSON object whose last property is the SHA-256 of all text before it.</summary>
    public byte[] Encode()
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(this, ManifestJson.Default.BackupManifest);
        ReadOnlySpan<byte> open = json.AsSpan(0, json.Length - "\n}".Length);
        return [.. open, .. EndOf(open)];
    }

    private static byte[] EndOf(ReadOnlySpan<byte> open) =>
        [.. BeforeHash, .. Encoding.ASCII.GetBytes(Convert.ToHexStringLower(SHA256.HashData(open))), .. AfterHash];

    // File names are derived from the names of keyspaces, so those must not lead out of the backup's folder.
    private bool IsValid() =>
        Keyspaces.All(static keyspace => keyspace is { Shards: > 0 }
            && keyspace.File.Bytes is > SHA256.HashSizeInBytes and <= MaxFileBytes
            && keyspace.Chunks is null or { Bytes: >= 0 and <= MaxChunkBytes, CopiedBytes: >= 0 and <= MaxChunkBytes }
            && keyspace.Rows is null or { Bytes: >= 0 and <= MaxChunkBytes, CopiedBytes: >= 0 and <= MaxChunkBytes }
            && keyspace.Settings is { QuotaBytes: >= 0 } settings && KeyspaceRules.IsName(settings.Name)
            && settings.Limits?.IsValid() != false
            && KeyspaceRules.IsNumberOfCopies(settings.Replicas))
        && Keyspaces.Sum(static keyspace => (decimal)keyspace.Bytes) <= long.MaxValue
        && SeedBook.IsRecord(SeedSteps)
        && Keyspaces.DistinctBy(static keyspace => keyspace.Settings.Name).Count() == Keyspaces.Length;
}

[JsonSerializable(typeof(BackupManifest))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, WriteIndented = true, NewLine = "\n",
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class ManifestJson : JsonSerializerContext;
