using System.Collections.Immutable;
using System.Security.Cryptography;
using Quorate.Cli;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>What is in a dump that was read to its end.</summary>
/// <param name="Header">What it says of itself.</param>
/// <param name="Records">How many it has.</param>
internal readonly record struct DumpSummary(DumpHeader Header, ulong Records)
{
    /// <summary>What it says of each group, if the keyspace has several.</summary>
    public required ImmutableArray<DumpHeader> Groups { get; init; }

    /// <summary>What its records say about access, if they were parsed.</summary>
    public DumpedAccess Access { get; init; }

    /// <summary>The <see cref="AccessRows.RootOf"/> of its user root; 0 if none was found.</summary>
    public ulong Root { get; init; }
}

/// <summary>A file with a dump, and behind it the SHA-256 that the server sent last, as <c>etcdctl snapshot save</c> writes it.</summary>
internal sealed class DumpFile : IDisposable
{
    private const int BlockBytes = 512;

    private readonly IDisposable _file;
    private readonly string _path;
    private ulong _root;

    /// <summary>Opens a dump without a SHA-256, which a function reads from a file that this object owns.</summary>
    public DumpFile(IDisposable file, Func<Span<byte>, int> read, string path)
    {
        (_file, _path) = (file, path);
        Dump = new DumpReader(new BufferedStream(new CallbackStream(read), 256 * 1024), path);
    }

    /// <summary>What is in it, from the first record on.</summary>
    public DumpReader Dump { get; }

    /// <summary>Opens a file and compares its SHA-256.</summary>
    /// <param name="path">The file.</param>
    /// <param name="skipHash">True: it may have none, or another one. The dump's own checksums are compared all the same.</param>
    /// <param name="keys">Decrypt the file, whose hash is then compared at its end. Default: none.</param>
    /// <exception cref="BackupKeyException">The keys do not fit the file.</exception>
    /// <exception cref="CliException">There is no such file, or it has no hash.</exception>
    /// <exception cref="CorruptFileException">The hash disagrees, or this is no dump.</exception>
    public static DumpFile Open(string path, bool skipHash = false, BackupKeys? keys = null)
    {
        if (!File.Exists(path)) { throw new CliException(ExitCode.Precondition, $"there is no file {path}"); }
        FileStream file = File.OpenRead(path);
        try
        {
            byte[] start = BackupReader.ReadStart(file);
            if ((keys ?? BackupKeys.None).KeyFor(start, path) is { } key)
            {
                // A file that is too short for a dump fails at the first read.
                long length = Math.Max(SHA256.HashSizeInBytes + 1, BackupCipher.PlaintextLength(file.Length));
                var plaintext = new BackupReader(file, start, key, context: "", path);
                return Open(plaintext, length, sha256: null, path, static _ => { });
            }

            long dumpBytes = LengthBeforeHash(file);
            if (!skipHash && dumpBytes == file.Length)
            {
                throw new CorruptFileException(path, dumpBytes, "snapshot missing hash but --skip-hash-check=false");
            }

            if (!skipHash && CompareHash(file) is { } wrong) { throw new CorruptFileException(path, dumpBytes, wrong); }
            return new DumpFile(file, Start(file, dumpBytes), path);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Opens a file of a cluster backup. Its SHA-256 is compared when the dump's last byte is read.</summary>
    /// <param name="file">The content. This object disposes of it.</param>
    /// <param name="expected">What the manifest says of it.</param>
    /// <param name="path">The file, for messages.</param>
    /// <param name="progress">Gets the number of bytes read so far.</param>
    /// <exception cref="CorruptFileException">It is no dump.</exception>
    public static DumpFile Open(Stream file, BackupFile expected, string path, Action<long> progress) =>
        Open(file, expected.Bytes, expected.Sha256, path, progress);

    // Without the SHA-256 of the whole file, this compares the one that ends it.
    private static DumpFile Open(Stream file, long length, string? sha256, string path, Action<long> progress)
    {
        var sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        long dumpBytes = length - SHA256.HashSizeInBytes;
        long position = 0;
        try
        {
            return new DumpFile(file, Read, path);
        }
        catch
        {
            file.Dispose();
            throw;
        }

        int Read(Span<byte> buffer)
        {
            if (position == dumpBytes) { return 0; }
            int count = file.Read(buffer[..(int)Math.Min(buffer.Length, dumpBytes - position)]);
            sha.AppendData(buffer[..count]);
            progress(position += count);
            if (position < dumpBytes) { return count; }

            // One more byte than the trailing hash, so that a file that is too long is detected.
            Span<byte> rest = stackalloc byte[SHA256.HashSizeInBytes + 1];
            rest = rest[..file.ReadAtLeast(rest, rest.Length, throwOnEndOfStream: false)];
            using (sha)
            {
                if (sha256 is null)
                {
                    return rest.SequenceEqual(sha.GetHashAndReset())
                        ? count
                        : throw new CorruptFileException(path, dumpBytes, "its SHA-256 does not match");
                }

                sha.AppendData(rest);
                return Convert.ToHexStringLower(sha.GetHashAndReset()) == sha256
                    ? count
                    : throw new CorruptFileException(path, 0, "its SHA-256 does not match the manifest");
            }
        }
    }

    /// <summary>Reads all of a file and checks it.</summary>
    public static DumpSummary Verify(
        string path, bool skipHash = false, Catalog? catalog = null, BackupKeys? keys = null)
    {
        using DumpFile file = Open(path, skipHash, keys);
        return file.ReadToEnd(catalog);
    }

    /// <summary>The id of the key that a file is encrypted with; null if it is plaintext or unreadable.</summary>
    public static ulong? KeyIdOf(string path)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            return BackupCipher.KeyIdIn(BackupReader.ReadStart(file), path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Reads and checks all of a dump that was just opened.</summary>
    /// <param name="catalog">If it has the dump's kind, each record is parsed too, and its chunks are read.</param>
    public DumpSummary ReadToEnd(Catalog? catalog)
    {
        MachineKind? kind = catalog?.Find(Dump.Header.Machine);
        (DumpContent? content, DumpedAccess access) = (kind?.Dumps, DumpedAccess.None);
        List<DumpHeader> groups = [];
        byte[] buffer = content?.Chunks is null ? [] : new byte[ExternalChunk.MaxLength];
        do
        {
            groups.Add(Dump.Header);
            while (Dump.MoveNext())
            {
                if (content is not null) { Dump.VerifyRecord(content); }
                if (kind is not null && groups.Count == 1) { access |= Inspect(kind); }
                foreach (ExternalChunk chunk in content?.Chunks?.ChunksOf(Dump.Key, Dump.Value) ?? [])
                {
                    Dump.ReadChunk(chunk, buffer.AsMemory(0, chunk.Length));
                }
            }
        }
        while (Dump.NextGroup());
        return new(groups[0], Dump.Records)
        {
            Groups = groups.Count > 1 ? [.. groups] : [],
            Access = access,
            Root = _root,
        };
    }

    private DumpedAccess Inspect(MachineKind kind)
    {
        try
        {
            _root |= AccessRows.RootOf(Dump.Key, Dump.Value);
            return kind.AccessRows.Inspect(Dump.Key, Dump.Value);
        }
        catch (Exception defect) when (MalformedRecord.MayCause(defect))
        {
            throw new CorruptFileException(_path, 0, "a record of its users is malformed");
        }
    }

    public void Dispose() => _file.Dispose();

    /// <summary>The length of a snapshot without its SHA-256. Ours and etcd's consist of whole blocks.</summary>
    public static long LengthBeforeHash(FileStream file) =>
        file.Length % BlockBytes == SHA256.HashSizeInBytes ? file.Length - SHA256.HashSizeInBytes : file.Length;

    /// <summary>Compares the SHA-256 at the end of a snapshot. Returns the difference, or null if it matches.</summary>
    public static string? CompareHash(FileStream file)
    {
        byte[] found = SHA256.HashData(new CallbackStream(Start(file, LengthBeforeHash(file))));
        byte[] expected = new byte[SHA256.HashSizeInBytes];
        file.ReadExactly(expected);
        return found.AsSpan().SequenceEqual(expected)
            ? null
            : $"expected sha256 [{Convert.ToHexStringLower(expected)}], got [{Convert.ToHexStringLower(found)}]";
    }

    // Reads the first bytes of a file, from its start.
    private static Func<Span<byte>, int> Start(FileStream file, long bytes)
    {
        file.Position = 0;
        return buffer => file.Read(buffer[..(int)Math.Min(buffer.Length, bytes - file.Position)]);
    }
}
