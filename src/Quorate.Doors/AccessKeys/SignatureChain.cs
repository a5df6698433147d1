namespace Quorate.Doors.AccessKeys;

/// <summary>Verifies the signatures of a streamed body. Each one covers the one before it.</summary>
/// <param name="seed">The verified signature of the request's head.</param>
/// <param name="key">Its key.</param>
internal sealed class SignatureChain(SignatureV4 seed, SigningKey key)
{
    private string _previous = seed.Value;

    /// <summary>True if this is the signature of the next chunk, whose bytes have this SHA-256.</summary>
    public bool TakeChunk(string signature, byte[] hash) =>
        Take(signature, "AWS4-HMAC-SHA256-PAYLOAD", $"{SignatureV4.EmptyHash}\n{Convert.ToHexStringLower(hash)}");

    /// <summary>True if this is the signature of the trailer, whose lines each end with a line feed.</summary>
    public bool TakeTrailer(string signature, string lines) =>
        Take(signature, "AWS4-HMAC-SHA256-TRAILER", key.Hash(lines));

    private bool Take(string signature, string algorithm, string hashes)
    {
        _previous = seed.Sign(key, algorithm, $"{_previous}\n{hashes}");
        return SigningKey.AreEqual(_previous, signature);
    }
}
