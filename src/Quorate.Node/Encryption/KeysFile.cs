using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Encryption;

/// <summary>
/// The file "keys" of an encrypted data directory. The file has three lines: the format version, the id of the master
/// key, and the data keys, wrapped by that master key. A development server generates a throwaway master key instead of
/// using an operator's key, and stores the generated key in plaintext as a fourth line.
/// </summary>
public static class KeysFile
{
    /// <summary>The prefix of the flags that supply the master keys, before <c>-file</c> or <c>-command</c>.</summary>
    public const string FlagPrefix = "--encryption-key";

    private const string Name = NodeCore.KeysFileName;
    private const string Format = "quorate-keys 1";
    private const string Role = "quorate data keys";

    /// <summary>
    /// Reads the data keys without modifying the directory. Returns null if the directory is not encrypted.
    /// </summary>
    /// <exception cref="WrongDataDirectoryException">
    /// The master key is wrong or missing, or the keys file does not belong to the data in the directory.
    /// </exception>
    /// <exception cref="CorruptFileException">The file is damaged or missing.</exception>
    public static DataKeys? Read(IFileSystem directory, MasterKeys? masters) =>
        NodeCore.IsEncrypted(directory)
            ? new(Unwrap(directory, masters, out _), RandomNumberGenerator.Fill)
            {
                IsThrowaway = ReadThrowawayKey(directory) is not null,
            }
            : null;

    /// <summary>
    /// Encrypts a new directory with a random key that is stored in that directory, and so protects nothing. Returns
    /// null if the directory has data, or if the system lacks AES-GCM.
    /// </summary>
    public static DataKeys? CreateThrowaway(IFileSystem directory)
    {
        if (!AesGcm.IsSupported || DirectoryAudit.HasData(directory)) { return null; }
        var master = new MasterKey(RandomNumberGenerator.GetBytes(MasterKey.Length));
        RandomBytes random = RandomNumberGenerator.Fill;
        return new(AddKey(directory, master, [], random, Convert.ToBase64String(master.Bytes)), random)
        {
            IsThrowaway = true,
        };
    }

    /// <summary>
    /// Like <see cref="Read"/>, but also throws if a master key is given for existing data that is not encrypted.
    /// </summary>
    /// <exception cref="WrongDataDirectoryException">A server must not start with these keys.</exception>
    /// <exception cref="CorruptFileException">The file is damaged or missing.</exception>
    public static DataKeys? Check(IFileSystem directory, MasterKeys? masters)
    {
        DataKeys? keys = Read(directory, masters);
        return keys is { IsThrowaway: false } || masters is null || !DirectoryAudit.HasData(directory)
            ? keys
            : throw new WrongDataDirectoryException(
                "the data directory is not encrypted, and it cannot be encrypted in place. Nothing was changed. "
                + $"Remove {FlagPrefix}-file and {FlagPrefix}-command, or replace the member with "
                + "one that has an empty data "
                + "directory. For a single member, run 'quorate restore OLD --data-dir NEW' with the key");
    }

    /// <summary>
    /// Prepares a directory for writing. Creates the keys file in a new directory, and rotates the keys if the first of
    /// the given master keys has changed. The caller must hold the directory's lock.
    /// </summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="masters">
    /// The master keys, or null if the operator gave none. The result is then null too, unless the directory has a
    /// throwaway key.
    /// </param>
    /// <param name="random">
    /// The source of keys, salts and nonces, or null for the system's secure generator. The simulator passes a
    /// deterministic source.
    /// </param>
    /// <exception cref="WrongDataDirectoryException">
    /// The keys do not match the directory. Nothing was changed.
    /// </exception>
    /// <exception cref="CorruptFileException">The file is damaged or missing. Nothing was changed.</exception>
    /// <exception cref="DiskException">
    /// A disk operation failed. The keys file then has either its old or its new contents.
    /// </exception>
    public static DataKeys? Open(IFileSystem directory, MasterKeys? masters, RandomBytes? random = null)
    {
        DataKeys? existing = Check(directory, masters);
        if (masters is null) { return existing; }
        random ??= RandomNumberGenerator.Fill;
        if (existing is null)
        {
            // An interrupted first start may have left a keys file behind. Reading the file throws if it has an unknown
            // format, which prevents overwriting a file of another program.
            if (directory.Exists(Name)) { ChecksummedTextFile.Read(directory, Name); }
            return new(AddKey(directory, masters.Current, [], random), random);
        }

        ImmutableArray<byte[]> keys = Unwrap(directory, masters, out ulong master);
        if (master != masters.Current.Id)
        {
            return new(AddKey(directory, masters.Current, keys, random), random) { ReplacedMaster = master };
        }

        // An earlier process may have exited after it renamed the keys file, but before the rename was durable.
        directory.SyncDirectory("");
        NewestKeyFile.Update(directory, keys);
        return new(keys, random);
    }

    // Adds a data key. The keys file is made durable before any data is encrypted with the new key.
    private static ImmutableArray<byte[]> AddKey(
        IFileSystem directory, MasterKey master, ImmutableArray<byte[]> oldKeys, RandomBytes random,
        params string[] extraLines)
    {
        byte[] added = new byte[DataKeys.KeyBytes];
        random(added);
        ImmutableArray<byte[]> keys = oldKeys.Add(added);
        byte[] plain = [.. keys.SelectMany(static key => key)];
        byte[] stored = new byte[FileKey.Overhead + plain.Length];
        Span<byte> nonce = stackalloc byte[FileKey.NonceBytes];
        random(nonce);
        using FileKey wrapper = DataKeys.Derive(master.Bytes, [], Role);
        wrapper.Encrypt(nonce, plain, [], stored);
        ChecksummedTextFile.Write(
            directory, Name, [Format, MasterKey.Format(master.Id), Convert.ToHexStringLower(stored), .. extraLines]);
        NewestKeyFile.Update(directory, keys);
        return keys;
    }

    private static ImmutableArray<byte[]> Unwrap(IFileSystem directory, MasterKeys? masters, out ulong id)
    {
        byte[] stored = ReadStored(directory, out id);
        masters = ReadThrowawayKey(directory) ?? masters;
        string requirement = $"the data directory is encrypted with master key {MasterKey.Format(id)}";
        if (masters is null)
        {
            throw new WrongDataDirectoryException(
                $"{requirement}, and no key was given. Nothing was changed. Give the key with {FlagPrefix}-file or "
                + $"{FlagPrefix}-command");
        }

        MasterKey master = masters.Find(id) ?? throw new WrongDataDirectoryException(
            $"{requirement}, which is not among the given keys ({masters}). Nothing was changed. "
            + "Add that key as another "
            + $"line to {FlagPrefix}-file, or to the output of {FlagPrefix}-command");
        byte[] plain = new byte[stored.Length - FileKey.Overhead];
        using FileKey wrapper = DataKeys.Derive(master.Bytes, [], Role);
        if (!wrapper.TryDecrypt(stored, [], plain))
        {
            throw new CorruptFileException(Name, 0, "the data keys fail authentication");
        }

        ImmutableArray<byte[]> keys = [.. plain.Chunk(DataKeys.KeyBytes)];
        NewestKeyFile.Check(directory, keys);
        return keys;
    }

    private static MasterKeys? ReadThrowawayKey(IFileSystem directory) =>
        ChecksummedTextFile.Read(directory, Name) is [_, _, _, var key]
            ? MasterKeys.Parse(Name, Encoding.ASCII.GetBytes(key))
            : null;

    private static byte[] ReadStored(IFileSystem directory, out ulong master)
    {
        if (!directory.Exists(Name))
        {
            throw new CorruptFileException(Name, 0, "the file is missing, and the data cannot be decrypted without it");
        }

        return ChecksummedTextFile.Read(directory, Name) is [Format, var id, var hex, ..]
            && ulong.TryParse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out master)
            && hex.Length % (2 * DataKeys.KeyBytes) == 2 * FileKey.Overhead && hex.All(char.IsAsciiHexDigit)
                ? Convert.FromHexString(hex)
                : throw new CorruptFileException(Name, 0, $"its content does not have the format '{Format}'");
    }
}
