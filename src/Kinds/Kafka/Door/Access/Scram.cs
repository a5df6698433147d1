using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door.Access;

/// <summary>The sums of SCRAM (RFC 5802, 3), as servers and clients need them.</summary>
internal static class Scram
{
    /// <summary>Fewest iterations that are taken, as by Kafka.</summary>
    public const int LeastIterations = 4096;

    /// <summary>Most iterations: Kafka takes no more, so clients are used to them. Passwords that are set here have them.</summary>
    public const int MostIterations = 16_384;

    /// <summary>Both mechanisms.</summary>
    public static ImmutableArray<ScramMechanism> All { get; } = [ScramMechanism.Sha256, ScramMechanism.Sha512];

    /// <summary>The name by which clients ask for it.</summary>
    public static string NameOf(ScramMechanism mechanism) => mechanism == ScramMechanism.Sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";

    /// <summary>Bytes of its hashes and keys.</summary>
    public static int BytesOf(ScramMechanism mechanism) => mechanism == ScramMechanism.Sha256 ? SHA256.HashSizeInBytes : SHA512.HashSizeInBytes;

    /// <summary>The password as all else is made of it. Takes long on purpose.</summary>
    public static byte[] Salt(ScramMechanism mechanism, string password, ReadOnlySpan<byte> salt, int iterations) => Rfc2898DeriveBytes.Pbkdf2(
        Encoding.UTF8.GetBytes(password), salt, iterations, mechanism == ScramMechanism.Sha256 ? HashAlgorithmName.SHA256 : HashAlgorithmName.SHA512, BytesOf(mechanism));

    /// <summary>The key whose possession a client proves.</summary>
    public static byte[] ClientKey(ScramMechanism mechanism, ReadOnlySpan<byte> saltedPassword) => Sign(mechanism, saltedPassword, "Client Key");

    /// <summary>The key whose possession a server proves.</summary>
    public static byte[] ServerKey(ScramMechanism mechanism, ReadOnlySpan<byte> saltedPassword) => Sign(mechanism, saltedPassword, "Server Key");

    /// <summary>What a server keeps of a password.</summary>
    public static ScramSecret SecretOf(ScramMechanism mechanism, ReadOnlySpan<byte> saltedPassword, ReadOnlyMemory<byte> salt, int iterations) =>
        new(mechanism, iterations, salt, Hash(mechanism, ClientKey(mechanism, saltedPassword)), ServerKey(mechanism, saltedPassword));

    /// <summary>HMAC of a text.</summary>
    public static byte[] Sign(ScramMechanism mechanism, ReadOnlySpan<byte> key, string text) =>
        mechanism == ScramMechanism.Sha256 ? HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)) : HMACSHA512.HashData(key, Encoding.UTF8.GetBytes(text));

    /// <summary>The mechanism's hash.</summary>
    public static byte[] Hash(ScramMechanism mechanism, ReadOnlySpan<byte> bytes) => mechanism == ScramMechanism.Sha256 ? SHA256.HashData(bytes) : SHA512.HashData(bytes);

    /// <summary>The client's key in a cover that only who has the stored key can take off, and back. Both are equally long.</summary>
    public static byte[] Cover(ReadOnlySpan<byte> key, ReadOnlySpan<byte> signature)
    {
        byte[] covered = key.ToArray();
        for (int i = 0; i < covered.Length; i++) { covered[i] ^= signature[i]; }
        return covered;
    }
}
