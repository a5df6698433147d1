using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;

namespace Quorate.Node.Encryption;

/// <summary>Fills a buffer with random bytes.</summary>
public delegate void RandomBytes(Span<byte> buffer);

/// <summary>
/// The data encryption keys of one data directory, which the operator's master key wraps. Each file key is derived from
/// a data key, a random salt, and a role, which is a label that separates keys for different purposes. Thread-safe.
/// </summary>
public sealed class DataKeys
{
    /// <summary>The length of a data key.</summary>
    internal const int KeyBytes = 32;

    /// <summary>
    /// The length of a key reference, which consists of the index of the data key and the salt. A file stores the
    /// reference so that the file key can be derived again.
    /// </summary>
    internal const int ReferenceBytes = sizeof(uint) + 32;

    private readonly FileKey?[] _cache = new FileKey?[byte.MaxValue + 1]; // Indexed by the last byte of the salt.

    internal DataKeys(ImmutableArray<byte[]> all, RandomBytes random) => (All, Random) = (all, random);

    /// <summary>
    /// The id of the master key that a key rotation has just replaced, or null if there was no rotation.
    /// </summary>
    public ulong? ReplacedMaster { get; internal init; }

    /// <summary>
    /// True if a development server generated the master key and stored it in the directory. Such a key protects
    /// nothing, so the directory counts as not encrypted.
    /// </summary>
    public bool IsThrowaway { get; internal init; }

    /// <summary>The data keys, oldest first. New files use the last key.</summary>
    internal ImmutableArray<byte[]> All { get; }

    /// <summary>The source of salts and nonces.</summary>
    internal RandomBytes Random { get; }

    /// <summary>Wraps a file system, so that its files are encrypted and decrypted with these keys.</summary>
    public IFileSystem WrapFileSystem(IFileSystem files) => new EncryptedFileSystem(files, this);

    /// <summary>Derives a key from the newest data key and a new salt.</summary>
    internal FileKey NewKey(string role)
    {
        byte[] reference = new byte[ReferenceBytes];
        BinaryPrimitives.WriteInt32LittleEndian(reference, All.Length - 1);
        Random(reference.AsSpan(sizeof(uint)));
        return Find(reference, role)!;
    }

    /// <summary>
    /// Derives the file key for a stored reference. Returns null if the reference names an unknown data key.
    /// </summary>
    internal FileKey? Find(ReadOnlySpan<byte> reference, string role)
    {
        uint keyIndex = BinaryPrimitives.ReadUInt32LittleEndian(reference);
        return keyIndex < All.Length ? Derive(All[(int)keyIndex], reference, role) : null;
    }

    /// <summary>
    /// Like <see cref="Find"/>, but caches recent keys, because an S3 download reopens the object's file for each range
    /// that it reads. All callers must pass the same role. Callers need not dispose of the returned key.
    /// </summary>
    internal FileKey? FindCached(ReadOnlySpan<byte> reference, string role)
    {
        ref FileKey? slot = ref _cache[reference[^1]];
        if (Volatile.Read(ref slot) is { } cached && cached.Reference.SequenceEqual(reference)) { return cached; }
        FileKey? key = Find(reference, role);
        Interlocked.Exchange(ref slot, key)?.Dispose();
        return key;
    }

    /// <summary>Derives a key with HKDF, using the whole key reference as the HKDF salt.</summary>
    internal static FileKey Derive(ReadOnlySpan<byte> parent, ReadOnlySpan<byte> reference, string role)
    {
        byte[] secret = new byte[KeyBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, parent, secret, reference, Encoding.ASCII.GetBytes(role));
        return new(reference.ToArray(), secret);
    }
}
