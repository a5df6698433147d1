using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace Quorate.Doors.AccessKeys;

/// <summary>The key of Signature Version 4 for one secret, day, region and service. One thread at a time.</summary>
internal sealed class SigningKey : IDisposable
{
    private readonly string _secret;
    private readonly string _scope;
    private readonly IncrementalHash _hmac;
    private readonly IncrementalHash _sha256 = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    /// <param name="secret">The secret access key.</param>
    /// <param name="scope"><c>DATE/REGION/SERVICE/aws4_request</c>.</param>
    public SigningKey(string secret, string scope)
    {
        (_secret, _scope) = (secret, scope);
        byte[] key = Encoding.UTF8.GetBytes("AWS4" + secret);
        foreach (string part in scope.Split('/')) { key = HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(part)); }
        _hmac = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, key);
    }

    /// <summary>Compares two signatures in constant time.</summary>
    public static bool AreEqual(ReadOnlySpan<char> left, ReadOnlySpan<char> right) =>
        CryptographicOperations.FixedTimeEquals(MemoryMarshal.AsBytes(left), MemoryMarshal.AsBytes(right));

    /// <summary>True if this key was derived from these values.</summary>
    public bool IsFor(string secret, string scope) => scope == _scope && AreEqual(secret, _secret);

    /// <summary>Returns the signature of a text, in hexadecimal.</summary>
    public string Sign(string text) => Digest(_hmac, text);

    /// <summary>Returns the SHA-256 of a text, in hexadecimal.</summary>
    public string Hash(string text) => Digest(_sha256, text);

    /// <inheritdoc/>
    public void Dispose()
    {
        _hmac.Dispose();
        _sha256.Dispose();
    }

    private static string Digest(IncrementalHash hash, string text)
    {
        Span<byte> bytes = stackalloc byte[1024];
        bool fits = Encoding.UTF8.TryGetBytes(text, bytes, out int length);
        hash.AppendData(fits ? bytes[..length] : Encoding.UTF8.GetBytes(text));
        return Convert.ToHexStringLower(bytes[..hash.GetHashAndReset(bytes)]);
    }
}
