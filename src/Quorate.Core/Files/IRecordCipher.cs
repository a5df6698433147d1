namespace Quorate.Core;

/// <summary>
/// The types of files that are overwritten in place. They are encrypted per record, while other files are encrypted per
/// page.
/// </summary>
public enum RecordFile
{
    /// <summary>A segment of the write-ahead log.</summary>
    Log,

    /// <summary>The manifest of a storage engine.</summary>
    Manifest,
}

/// <summary>
/// Authenticated encryption of single records. Each stored record names its key and has a random nonce, so overwriting
/// a record does not reuse a nonce. Used by one thread at a time.
/// </summary>
public interface IRecordCipher : IDisposable
{
    /// <summary>The bytes in front of a record's ciphertext, which is as long as its plaintext.</summary>
    const int Overhead = 64;

    /// <summary>Encrypts a record.</summary>
    /// <param name="plain">The record.</param>
    /// <param name="context">
    /// Associated data, which is authenticated but not stored. It binds the record to its position.
    /// </param>
    /// <param name="stored">Receives the result, which is <see cref="Overhead"/> bytes longer.</param>
    void Encrypt(ReadOnlySpan<byte> plain, ReadOnlySpan<byte> context, Span<byte> stored);

    /// <summary>Decrypts a record. Returns false if it was changed, or has another context or an unknown key.</summary>
    /// <param name="stored">The result of <see cref="Encrypt"/>.</param>
    /// <param name="context">The context that it was encrypted with.</param>
    /// <param name="plain">Receives the record, which is <see cref="Overhead"/> bytes shorter.</param>
    bool TryDecrypt(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> context, Span<byte> plain);
}
