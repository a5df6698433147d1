using System.Security.Cryptography;

namespace Quorate.Node.Encryption;

/// <summary>
/// An AES-256-GCM key. An encrypted message consists of the nonce, the tag and the ciphertext. The <c>context</c>
/// parameters are GCM's associated data. Thread-safe.
/// </summary>
/// <param name="reference">The key reference, which a file stores so that the key can be derived again.</param>
/// <param name="secret">The key.</param>
internal sealed class FileKey(byte[] reference, byte[] secret) : IDisposable
{
    public const int NonceBytes = 12;
    public const int Overhead = NonceBytes + TagBytes;

    private const int TagBytes = 16;

    private readonly Lock _gate = new();
    private readonly Stack<AesGcm> _ciphers = []; // A pool of idle ciphers, because AesGcm is not thread-safe.

    public ReadOnlySpan<byte> Reference => reference;

    /// <summary>
    /// Encrypts the plaintext into <paramref name="stored"/>, which must be <see cref="Overhead"/> bytes longer than
    /// the plaintext.
    /// </summary>
    public void Encrypt(
        ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> plain, ReadOnlySpan<byte> context, Span<byte> stored)
    {
        AesGcm aes = Rent();
        nonce.CopyTo(stored);
        aes.Encrypt(nonce, plain, stored[Overhead..], stored[NonceBytes..Overhead], context);
        Return(aes);
    }

    /// <summary>
    /// Decrypts a message, and returns false if authentication fails. <paramref name="plain"/> may be the same memory
    /// as the ciphertext.
    /// </summary>
    public bool TryDecrypt(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> context, Span<byte> plain)
    {
        AesGcm aes = Rent();
        try
        {
            aes.Decrypt(stored[..NonceBytes], stored[Overhead..], stored[NonceBytes..Overhead], plain, context);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
        finally
        {
            Return(aes);
        }
    }

    /// <summary>Frees the idle ciphers. The key stays usable, because open files may share it.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            while (_ciphers.TryPop(out AesGcm? aes)) { aes.Dispose(); }
        }
    }

    private AesGcm Rent()
    {
        lock (_gate)
        {
            if (_ciphers.TryPop(out AesGcm? aes)) { return aes; }
        }

        return new(secret, TagBytes);
    }

    private void Return(AesGcm aes)
    {
        lock (_gate) { _ciphers.Push(aes); }
    }
}
