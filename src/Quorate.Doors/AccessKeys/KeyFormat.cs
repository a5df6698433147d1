using System.Buffers;
using System.Security.Cryptography;

namespace Quorate.Doors.AccessKeys;

/// <summary>The ids and secrets of access keys. The minimum lengths are MinIO's, so that its keys fit.</summary>
internal static class KeyFormat
{
    /// <summary>Explains <see cref="IsId"/> and <see cref="IsSecret"/>.</summary>
    public const string Rules =
        "an access key ID has 3 to 128 letters, digits and characters of ._@- and a secret has 8 to 128 printable "
        + "ASCII characters";

    private const string Capitals = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    private const string Letters = Capitals + "abcdefghijklmnopqrstuvwxyz";

    private static readonly SearchValues<char> IdCharacters = SearchValues.Create(Letters + "._@-");

    /// <summary>True for a valid id.</summary>
    public static bool IsId(string id) => id.Length is >= 3 and <= 128 && !id.ContainsAnyExcept(IdCharacters);

    /// <summary>True for a valid secret.</summary>
    public static bool IsSecret(string secret) =>
        secret.Length is >= 8 and <= 128 && !secret.AsSpan().ContainsAnyExceptInRange(' ', '~');

    /// <summary>Returns a random id of the usual length.</summary>
    public static string NewId() => "QK" + RandomNumberGenerator.GetString(Capitals, 18);

    /// <summary>Returns a random secret of the usual length.</summary>
    public static string NewSecret() => RandomNumberGenerator.GetString(Letters, 40);
}
