using System.Security.Cryptography;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door.Access;

/// <summary>
/// Passwords in keyspaces that Kafka's clients use: kept as SCRAM needs them, and for nothing else, as a slower hash beside it would make no guess dearer. Whoever sends the password
/// itself is compared with the same.
/// </summary>
internal static class ScramPasswords
{
    private const int SaltBytes = 16;

    /// <summary>How they are made and compared.</summary>
    public static PasswordForm Form { get; } =
        new(static (password, _) => Make(password, old: default), static _ => OfNone(), IsOf) { MakeBeside = Make };

    // The server sends one salt before it knows which password the client has, so both passwords must share it.
    private static byte[] Make(string password, ReadOnlyMemory<byte> old) => ScramSecret.WriteAll(
    [
        .. Scram.All.Select(mechanism =>
        {
            ScramSecret? model = SecretIn(old, mechanism);
            ReadOnlyMemory<byte> salt = model?.Salt ?? RandomNumberGenerator.GetBytes(SaltBytes);
            int iterations = model?.Iterations ?? Scram.MostIterations;
            return Scram.SecretOf(mechanism, Scram.Salt(mechanism, password, salt.Span, iterations), salt, iterations);
        }),
    ]);

    /// <summary>Returns the secret of a stored password for one mechanism, or null.</summary>
    public static ScramSecret? SecretIn(ReadOnlyMemory<byte>? stored, ScramMechanism mechanism) =>
        ScramSecret.ReadAll(stored.GetValueOrDefault().Span).FirstOrDefault(one => one.Mechanism == mechanism);

    private static byte[] OfNone() => ScramSecret.WriteAll([.. Scram.All.Select(static mechanism => Pretend(mechanism, RandomNumberGenerator.GetBytes(SaltBytes)))]);

    /// <summary>A secret that no password has.</summary>
    public static ScramSecret Pretend(ScramMechanism mechanism, ReadOnlySpan<byte> salt) => new(
        mechanism, Scram.MostIterations, salt[..SaltBytes].ToArray(), RandomNumberGenerator.GetBytes(Scram.BytesOf(mechanism)), RandomNumberGenerator.GetBytes(Scram.BytesOf(mechanism)));

    private static bool IsOf(ReadOnlyMemory<byte> stored, string password)
    {
        bool isRight = false;
        foreach (ScramSecret secret in ScramSecret.ReadAll(stored.Span))
        {
            byte[] salted = Scram.Salt(secret.Mechanism, password, secret.Salt.Span, secret.Iterations);
            isRight |= CryptographicOperations.FixedTimeEquals(Scram.Hash(secret.Mechanism, Scram.ClientKey(secret.Mechanism, salted)), secret.StoredKey.Span);
        }

        return isRight;
    }
}
