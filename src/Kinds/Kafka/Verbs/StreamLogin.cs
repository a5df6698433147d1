using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>Logs in by SCRAM-SHA-256 (RFC 5802): the password stays here, and the server proves that it knows it too.</summary>
internal static class StreamLogin
{
    private const short SaslHandshake = 17;
    private const short SaslAuthenticate = 36;
    private const ScramMechanism Mechanism = ScramMechanism.Sha256;
    private const int MostIterations = 1_000_000; // Whoever answers must not keep us busy for ever.

    /// <summary>Does it.</summary>
    /// <exception cref="CliException">The name or the password is wrong, or the server is not whom it says.</exception>
    public static async Task RunAsync(StreamLink link, ServerUrl server, UserLogin user, CancellationToken stop)
    {
        WireReader handshake = await link.CallAsync(SaslHandshake, 1, static to => to.String(Scram.NameOf(Mechanism)), stop);
        if (handshake.Int16() != 0)
        {
            string offered = string.Join(", ", handshake.List(static from => from.String()));
            throw new CliException(
                ExitCode.Failed,
                $"{server} does not support {Scram.NameOf(Mechanism)}. It offers {TerminalText.Clean(offered)}.");
        }

        string nonce = Convert.ToBase64String(RandomNumberGenerator.GetBytes(18));
        string first = $"n={user.Name.Replace("=", "=3D", StringComparison.Ordinal).Replace(",", "=2C", StringComparison.Ordinal)},r={nonce}";
        string challenge = await SendAsync(link, server, user, "n,," + first, stop);
        string[] fields = challenge.Split(',');
        if (fields.Length < 3 || !fields[0].StartsWith("r=" + nonce, StringComparison.Ordinal) || !TryBytes(fields[1], out byte[] salt)
            || !int.TryParse(fields[2].TrimStart('i', '='), NumberStyles.None, CultureInfo.InvariantCulture, out int iterations) || iterations is < Scram.LeastIterations or > MostIterations)
        {
            throw new CliException(
                ExitCode.Failed, $"{server} sent an invalid SCRAM challenge, so authentication was stopped.");
        }

        byte[] salted = Scram.Salt(Mechanism, user.Password, salt, iterations);
        byte[] key = Scram.ClientKey(Mechanism, salted);
        string last = $"c=biws,{fields[0]}";
        string all = $"{first},{challenge},{last}";
        byte[] proof = Scram.Cover(key, Scram.Sign(Mechanism, Scram.Hash(Mechanism, key), all));
        string answer = await SendAsync(link, server, user, $"{last},p={Convert.ToBase64String(proof)}", stop);
        if (answer != "v=" + Convert.ToBase64String(Scram.Sign(Mechanism, Scram.ServerKey(Mechanism, salted), all)))
        {
            throw new CliException(
                ExitCode.Failed,
                $"{server} could not prove that it knows the password of {user}. It may be the wrong server.");
        }
    }

    private static async Task<string> SendAsync(StreamLink link, ServerUrl server, UserLogin user, string token, CancellationToken stop)
    {
        WireReader answer = await link.CallAsync(SaslAuthenticate, 0, to => to.Blob(Encoding.UTF8.GetBytes(token)), stop);
        var error = (StreamError)answer.Int16();
        string? message = answer.NullableString();
        return error == StreamError.None
            ? Encoding.UTF8.GetString((answer.Bytes() ?? default).Span)
            : throw new CliException(
                ExitCode.Failed,
                $"Authentication of {user} at {server} failed: {TerminalText.Clean(message ?? error.ToString())}");
    }

    // s=BASE64
    private static bool TryBytes(string field, out byte[] bytes)
    {
        bytes = new byte[field.Length];
        bool isRight = Convert.TryFromBase64String(field[Math.Min(2, field.Length)..], bytes, out int length);
        bytes = bytes[..length];
        return isRight && length > 0;
    }
}
