namespace Quorate.Core;

/// <summary>
/// The types of files that are overwritten in place. These files are encrypted per record, while other files are
/// encrypted per page.
/// </summary>
public enum RecordFile
{
    /// <summary>A segment of the write-ahead log.</summary>
    Log,

    /// <summary>The manifest of a storage engine.</summary>
    Manifest,
}

/// <summary>
/// Authenticated encryption of single records. Each stored record identifies its encryption key and has a random nonce,
/// so overwriting a record does not reuse a nonce. Not thread-safe.
/// </summary>
public interface IRecordCipher : IDisposable
{
    /// <summary>
    /// The size in bytes of the header that precedes a record's ciphertext. The ciphertext has the same length as the
    /// plaintext.
    /// </summary>
    const int Overhead = 64;

    /// <summary>Encrypts a record.</summary>
    /// <param name="plain">The record.</param>
    /// <param name="context">
    /// Associated data, which is authenticated but not stored. It binds the record to its position.
    /// </param>
    /// <param name="stored">
    /// Receives the encrypted record, which is <see cref="Overhead"/> bytes longer than the plaintext.
    /// </param>
    void Encrypt(ReadOnlySpan<byte> plain, ReadOnlySpan<byte> context, Span<byte> stored);

    /// <summary>
    /// Decrypts a record. Returns false if the record was modified, or was encrypted with a different context or an
    /// unknown key.
    /// </summary>
    /// <param name="stored">The result of <see cref="Encrypt"/>.</param>
    /// <param name="context">The associated data with which the record was encrypted.</param>
    /// <param name="plain">
    /// Receives the plaintext, which is <see cref="Overhead"/> bytes shorter than the stored record.
    /// </param>
    bool TryDecrypt(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> context, Span<byte> plain);
}
