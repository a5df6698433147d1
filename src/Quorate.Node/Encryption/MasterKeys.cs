using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Node.Encryption;

/// <summary>A 256-bit key that the operator provides.</summary>
public sealed class MasterKey
{
    /// <summary>The length of a key in bytes.</summary>
    public const int Length = 32;

    private readonly byte[] _bytes;

    /// <summary>Copies a key of <see cref="Length"/> bytes.</summary>
    public MasterKey(ReadOnlySpan<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(bytes.Length, Length);
        _bytes = bytes.ToArray();
        Id = BinaryPrimitives.ReadUInt64BigEndian(HMACSHA256.HashData(bytes, "quorate key id"u8));
    }

    /// <summary>
    /// Identifies the key without revealing it. Files store the id, so its derivation must never change.
    /// </summary>
    public ulong Id { get; }

    /// <summary>The secret.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Formats a key id for messages.</summary>
    public static string Format(ulong id) => id.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Returns the id, never the secret.</summary>
    public override string ToString() => Format(Id);
}

/// <summary>The master keys cannot be read. The message names the flag and contains no key material.</summary>
public sealed partial class MasterKeyException : IOException
{
    /// <summary>Creates the exception, and redacts any text in the message that looks like a key.</summary>
    public MasterKeyException(string message)
        : base(RedactKeys(message))
    {
    }

    /// <summary>True if a key command has failed, and a retry with the same settings may succeed.</summary>
    internal bool IsTransient { get; private init; }

    /// <summary>Creates an exception for which <see cref="IsTransient"/> is true.</summary>
    internal static MasterKeyException Transient(string message) => new(message) { IsTransient = true };

    /// <summary>Redacts any text that looks like a key.</summary>
    internal static string RedactKeys(string text) => KeyPattern().Replace(text, "(key not shown)");

    // An operator may pass a key in place of a path, and a failing program may print one.
    [GeneratedRegex("[A-Za-z0-9+/]{43}=")]
    private static partial Regex KeyPattern();
}

/// <summary>
/// The master keys from a key file or key command, in base64, one key per line. The first key is used for encryption,
/// and all keys can be used for decryption. Empty lines and lines that begin with <c>#</c> are ignored.
/// </summary>
public sealed class MasterKeys
{
    /// <summary>The maximum size of a key file, and of the output of a key command.</summary>
    internal const int MaxBytes = 64 * 1024;

    private const string CreateKeyHint = "Create a key with: openssl rand -base64 32";

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(30);

    private MasterKeys(ImmutableArray<MasterKey> all) => All = all;

    /// <summary>All keys in the order of their lines. There is at least one key.</summary>
    public ImmutableArray<MasterKey> All { get; }

    /// <summary>The key that is used for encryption.</summary>
    public MasterKey Current => All[0];

    /// <summary>Reads the keys from a file or from a command. Returns null if neither is given.</summary>
    /// <param name="flag">The common prefix of the two flags, such as <c>--backup-key</c>, for messages.</param>
    /// <param name="file">The value of the flag that ends in <c>-file</c>.</param>
    /// <param name="command">The value of the flag that ends in <c>-command</c>.</param>
    /// <exception cref="MasterKeyException">
    /// Both a file and a command are given, or the source yields no valid keys.
    /// </exception>
    public static MasterKeys? Load(string flag, string? file, string? command)
    {
        if (file is null && command is null) { return null; }
        if (file is not null && command is not null)
        {
            throw new MasterKeyException($"{flag}-file and {flag}-command cannot be combined. Use one of them.");
        }

        if (!AesGcm.IsSupported)
        {
            throw new MasterKeyException("Encryption needs AES-GCM, which this system's crypto library lacks.");
        }

        string source = file is null ? $"{flag}-command" : $"{flag}-file {file}";
        byte[] text = file is null ? KeyCommand.Run(source, command!, CommandTimeout) : ReadFile(source, file);
        try
        {
            return Parse(source, text);
        }
        catch (MasterKeyException e) when (command is not null)
        {
            // The command may have failed despite exit code 0, for example in an early stage of a shell pipeline.
            throw MasterKeyException.Transient(e.Message);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(text);
        }
    }

    /// <summary>Parses the text of a key file.</summary>
    /// <param name="source">Where the text came from, for messages.</param>
    /// <param name="text">The text.</param>
    /// <exception cref="MasterKeyException">A line is not a key, or there is no key.</exception>
    public static MasterKeys Parse(string source, ReadOnlyMemory<byte> text)
    {
        ImmutableArray<MasterKey>.Builder keys = ImmutableArray.CreateBuilder<MasterKey>();
        Span<byte> bytes = stackalloc byte[MasterKey.Length];
        int lineNumber = 0;
        foreach (string line in TextFileDecoder.DecodePem(text).Split('\n', StringSplitOptions.TrimEntries))
        {
            lineNumber++;
            if (line.Length == 0 || line[0] == '#') { continue; }
            if (!Convert.TryFromBase64String(Base64Text.ClearUnusedBits(line), bytes, out int length)
                || length != MasterKey.Length)
            {
                bool isHex = line.Length == 2 * MasterKey.Length && line.All(char.IsAsciiHexDigit);
                throw new MasterKeyException(
                    $"{source}: line {lineNumber} is not a key of {MasterKey.Length} bytes in base64. "
                    + (isHex ? "It looks like hex. Convert it with: xxd -r -p | base64" : CreateKeyHint));
            }

            keys.Add(new MasterKey(bytes));
        }

        CryptographicOperations.ZeroMemory(bytes);
        return keys.Count > 0
            ? new MasterKeys([.. keys.DistinctBy(static key => key.Id)])
            : throw new MasterKeyException($"{source} provides no key. {CreateKeyHint}");
    }

    /// <summary>Returns the key with this id, or null.</summary>
    public MasterKey? Find(ulong id) => All.FirstOrDefault(key => key.Id == id);

    /// <summary>Lists the ids, never the secrets.</summary>
    public override string ToString() => string.Join(", ", All);

    // The file may be a pipe, which has no length.
    private static byte[] ReadFile(string source, string path)
    {
        byte[] buffer = new byte[MaxBytes + 1];
        int length;
        try
        {
            using FileStream stream = File.OpenRead(path);
            length = stream.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new MasterKeyException($"{source} cannot be read: {e.Message}");
        }

        byte[] text = buffer[..length];
        CryptographicOperations.ZeroMemory(buffer);
        return length <= MaxBytes
            ? text
            : throw new MasterKeyException($"{source} is larger than {MaxBytes} bytes, so it is not a key file.");
    }
}
