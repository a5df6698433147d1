using System.Security.Cryptography;
using System.Text;
using Quorate.Cli;
using Quorate.Node.Encryption;

namespace Quorate.Backup;

/// <summary>A file needs a key that was not given, or is not encrypted although it must be.</summary>
/// <param name="message">What the operator has to do.</param>
/// <param name="keyId">The key that the file needs; null if it is not encrypted.</param>
internal sealed class BackupKeyException(string message, ulong? keyId) : IOException(message)
{
    /// <summary>The key that the file needs; null if it is not encrypted.</summary>
    public ulong? KeyId => keyId;
}

/// <summary>The keys with which a command or a member writes and reads backups.</summary>
/// <param name="All">The keys; null if none were given.</param>
/// <param name="RefusesPlaintext">True if only encrypted files may be read.</param>
internal sealed record BackupKeys(MasterKeys? All, bool RefusesPlaintext = false)
{
    /// <summary>The two flags that name the keys, without their last word.</summary>
    public const string Flag = "--backup-key";

    /// <summary>No keys: files are written in plaintext.</summary>
    public static BackupKeys None { get; } = new(All: null);

    /// <summary>The key for new files; null if they are not encrypted.</summary>
    public MasterKey? Current => All?.Current;

    /// <summary>Reads the keys from a file or a command. An empty value counts as none.</summary>
    /// <exception cref="MasterKeyException">They cannot be read.</exception>
    public static BackupKeys Load(string? file, string? command) =>
        new(MasterKeys.Load(Flag, file is "" ? null : file, command is "" ? null : command));

    /// <summary>Creates a random key for temporary files.</summary>
    public static BackupKeys Temporary() => new(MasterKeys.Parse(
        Flag, Encoding.ASCII.GetBytes(Convert.ToBase64String(RandomNumberGenerator.GetBytes(MasterKey.Length)))));

    /// <summary>Refuses a backup without a key to a place whose newest backup is encrypted.</summary>
    public static BackupKeyException Forgotten(string place, ulong keyId) => new(
        $"The newest backup in {place} is encrypted with key {MasterKey.Format(keyId)}, but no backup key was given. "
        + $"Nothing was backed up. Pass {Flag}-file or {Flag}-command, or use another place for unencrypted backups.",
        keyId);

    /// <summary>Refuses a backup without a key of a source that is encrypted at rest.</summary>
    public static CliException Unprotected() => new(
        ExitCode.Precondition,
        "The data is encrypted at rest, but no backup key was given, so the copy would be plaintext. Nothing was "
        + $"backed up. Pass {Flag}-file or {Flag}-command, or add --allow-unencrypted.");

    /// <summary>Checks that a file which is not encrypted may be read.</summary>
    /// <exception cref="BackupKeyException">Plaintext is refused.</exception>
    public void AdmitPlaintext(string path)
    {
        if (!RefusesPlaintext) { return; }
        throw new BackupKeyException(
            $"{path} is not encrypted, so the backup key cannot prove where it came from. Nothing was restored. If "
            + "you trust this backup, add --allow-unencrypted. If it was written with a key, it is damaged.",
            keyId: null);
    }

    /// <summary>Finds the key for the file that begins with these bytes. Returns null if it is not encrypted.</summary>
    /// <exception cref="BackupKeyException">The key is missing, or plaintext is refused.</exception>
    /// <exception cref="Core.CorruptFileException">The header is damaged.</exception>
    public MasterKey? KeyFor(ReadOnlySpan<byte> start, string path)
    {
        if (BackupCipher.KeyIdIn(start, path) is not { } id)
        {
            // Otherwise the reader of the plaintext reports the damage.
            if (RefusesPlaintext) { BackupCipher.DemandIntactStart(start, path); }
            AdmitPlaintext(path);
            return null;
        }

        return All?.Find(id) ?? throw new BackupKeyException(
            $"{path} is encrypted with key {MasterKey.Format(id)}, " + (All is null
                ? $"but no backup key was given. Pass {Flag}-file or {Flag}-command."
                : $"which is not among the backup keys ({All}). Add that key as a further line."),
            id);
    }
}
