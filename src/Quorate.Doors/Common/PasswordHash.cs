using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Quorate.Doors.Common;

/// <summary>
/// What is stored of a password: kind u8 (1: PBKDF2 with HMAC-SHA-256) | iterations u32 little-endian | salt, 16 bytes | derived key, 32 bytes.
/// Each has its own iterations, so those made with another cost stay good.
/// </summary>
/// <remarks>It is not bcrypt, because members of the first release could not check that.</remarks>
internal static class PasswordHash
{
    /// <summary>Longest password in bytes, as bcrypt's, so that a cluster of etcd can take it too.</summary>
    public const int MaxPasswordBytes = 72;

    private const byte Kind = 1;
    private const int SaltBytes = 16;
    private const int KeyBytes = SHA256.HashSizeInBytes;
    private const int Bytes = 1 + 4 + SaltBytes + KeyBytes;

    // Cost 10 so has the 600,000 iterations that OWASP's "Password Storage Cheat Sheet" asks for.
    private const int IterationsAtCostZero = 600;

    /// <param name="password">The password.</param>
    /// <param name="cost">The value of <c>--bcrypt-cost</c>.</param>
    public static byte[] Make(string password, int cost)
    {
        byte[] hash = OfNone(cost);
        Derive(password, hash, hash.AsSpan(5 + SaltBytes));
        return hash;
    }

    /// <summary>A hash that no password has. To compare one with it takes as long as with a user's.</summary>
    /// <param name="cost">As <see cref="Make"/>'s.</param>
    public static byte[] OfNone(int cost)
    {
        byte[] hash = new byte[Bytes];
        hash[0] = Kind;
        BinaryPrimitives.WriteInt32LittleEndian(hash.AsSpan(1), IterationsAtCostZero << cost);
        RandomNumberGenerator.Fill(hash.AsSpan(5));
        return hash;
    }

    /// <summary>True if the hash was made of that password. Takes as long for a wrong one.</summary>
    public static bool IsOf(ReadOnlySpan<byte> hash, string password)
    {
        if (hash.Length != Bytes || hash[0] != Kind) { return false; }
        Span<byte> key = stackalloc byte[KeyBytes];
        Derive(password, hash, key);
        return CryptographicOperations.FixedTimeEquals(key, hash[(5 + SaltBytes)..]);
    }

    private static void Derive(string password, ReadOnlySpan<byte> hash, Span<byte> key) => Rfc2898DeriveBytes.Pbkdf2(
        Encoding.UTF8.GetBytes(password), hash.Slice(5, SaltBytes), key,
        BinaryPrimitives.ReadInt32LittleEndian(hash[1..]), HashAlgorithmName.SHA256);
}
