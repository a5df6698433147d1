using System.Security.Cryptography;
using System.Text;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door.Access;

/// <summary>
/// The server's side of a login by SCRAM (RFC 5802), without channel binding: the client says his name, gets salt and iterations, and then each proves to the other that he knows
/// the password.
/// </summary>
internal sealed class ScramExchange
{
    private readonly string _header;
    private readonly string _first;
    private readonly string _nonce;
    private ScramSecret? _secret;
    private string _challenge = "";

    private ScramExchange(string header, string first, string user, string nonce) => (_header, _first, User, _nonce) = (header, first, user, nonce);

    /// <summary>Who the client says he is.</summary>
    public string User { get; }

    /// <summary>Reads the client's first message; null if it is none.</summary>
    public static ScramExchange? Begin(ReadOnlySpan<byte> message)
    {
        // n,[a=NAME],n=NAME,r=NONCE
        string[] parts = Encoding.UTF8.GetString(message).Split(',', 3);
        if (parts.Length < 3 || parts[0] is not ("n" or "y")) { return null; }
        string[] fields = parts[2].Split(',');
        if (fields.Length < 2 || !fields[0].StartsWith("n=", StringComparison.Ordinal) || fields[1].Length < 3 || !fields[1].StartsWith("r=", StringComparison.Ordinal)) { return null; }
        string written = fields[0][2..];
        if (parts[1].Length > 0 && parts[1] != "a=" + written) { return null; } // Nobody acts for others.
        string user = written.Replace("=2C", ",", StringComparison.Ordinal).Replace("=3D", "=", StringComparison.Ordinal);
        return new($"{parts[0]},{parts[1]},", parts[2], user, fields[1][2..] + Convert.ToBase64String(RandomNumberGenerator.GetBytes(18)));
    }

    /// <summary>The answer to the first message.</summary>
    public byte[] Challenge(ScramSecret secret)
    {
        _secret = secret;
        _challenge = $"r={_nonce},s={Convert.ToBase64String(secret.Salt.Span)},i={secret.Iterations}";
        return Encoding.UTF8.GetBytes(_challenge);
    }

    /// <summary>Checks the second message against another secret that has the challenge's salt.</summary>
    public byte[]? Finish(ReadOnlySpan<byte> message, ScramSecret? other)
    {
        _secret = other;
        return Finish(message);
    }

    /// <summary>The answer to the second one, which proves that we know the password; null if the client does not.</summary>
    public byte[]? Finish(ReadOnlySpan<byte> message)
    {
        // c=HEADER,r=NONCE,p=PROOF
        string text = Encoding.UTF8.GetString(message);
        int end = text.LastIndexOf(",p=", StringComparison.Ordinal);
        if (end < 0 || _secret is null) { return null; }
        string[] fields = text[..end].Split(',');
        if (fields.Length < 2 || fields[0] != "c=" + Convert.ToBase64String(Encoding.UTF8.GetBytes(_header))) { return null; }

        // Until 2.6, librdkafka puts its own half in front once more (confluentinc/librdkafka#4895), so Kafka too looks at the end only.
        if (!fields[1].StartsWith("r=", StringComparison.Ordinal) || !fields[1].EndsWith(_nonce, StringComparison.Ordinal)) { return null; }
        byte[] proof = new byte[Scram.BytesOf(_secret.Mechanism)];
        if (!Convert.TryFromBase64String(text[(end + 3)..], proof, out int length) || length != proof.Length) { return null; }
        string all = $"{_first},{_challenge},{text[..end]}";
        byte[] key = Scram.Cover(proof, Scram.Sign(_secret.Mechanism, _secret.StoredKey.Span, all));
        return CryptographicOperations.FixedTimeEquals(Scram.Hash(_secret.Mechanism, key), _secret.StoredKey.Span)
            ? Encoding.UTF8.GetBytes("v=" + Convert.ToBase64String(Scram.Sign(_secret.Mechanism, _secret.ServerKey.Span, all)))
            : null;
    }
}
