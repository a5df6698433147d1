using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>Logs in with SASL. With SCRAM (RFC 5802), the server proves that it knows the password too.</summary>
internal static class StreamLogin
{
    /// <summary>The mechanism that is used unless the user chooses another.</summary>
    public const string DefaultMechanism = "SCRAM-SHA-256";

    private const string Plain = "PLAIN";
    private const int MostIterations = 1_000_000; // Whoever answers must not keep us busy for ever.

    /// <summary>The names of all mechanisms.</summary>
    public static string[] Mechanisms => [.. Scram.All.Select(Scram.NameOf), Plain];

    /// <summary>Logs in.</summary>
    /// <exception cref="CliException">The name or the password is wrong, or the server is an impostor.</exception>
    public static async Task RunAsync(
        StreamLink link, ServerUrl server, UserLogin user, CancellationToken stop, string name = DefaultMechanism)
    {
        SaslHandshakeResponse handshake = await link.CallAsync(new SaslHandshakeRequest { Mechanism = name }, 1, stop);
        if (handshake.Error != StreamError.None)
        {
            string offered = TerminalText.Clean(string.Join(", ", handshake.Mechanisms.DefaultIfEmpty("no login")));
            throw new CliException(ExitCode.Failed, $"{server} does not support {name}. It offers {offered}.");
        }

        await (name == Plain ? SendAsync(link, server, user, $"\0{user.Name}\0{user.Password}", stop)
            : ScramAsync(link, server, user, Scram.All.Single(one => Scram.NameOf(one) == name), stop));
    }

    private static async Task ScramAsync(
        StreamLink link, ServerUrl server, UserLogin user, ScramMechanism mechanism, CancellationToken stop)
    {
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

        byte[] salted = Scram.Salt(mechanism, user.Password, salt, iterations);
        byte[] key = Scram.ClientKey(mechanism, salted);
        string last = $"c=biws,{fields[0]}";
        string all = $"{first},{challenge},{last}";
        byte[] proof = Scram.Cover(key, Scram.Sign(mechanism, Scram.Hash(mechanism, key), all));
        string answer = await SendAsync(link, server, user, $"{last},p={Convert.ToBase64String(proof)}", stop);
        if (answer != "v=" + Convert.ToBase64String(Scram.Sign(mechanism, Scram.ServerKey(mechanism, salted), all)))
        {
            throw new CliException(
                ExitCode.Failed,
                $"{server} could not prove that it knows the password of {user}. It may be the wrong server.");
        }
    }

    private static async Task<string> SendAsync(StreamLink link, ServerUrl server, UserLogin user, string token, CancellationToken stop)
    {
        SaslAuthenticateResponse response =
            await link.CallAsync(new SaslAuthenticateRequest { Token = Encoding.UTF8.GetBytes(token) }, 0, stop);
        if (response.Error == StreamError.None) { return Encoding.UTF8.GetString(response.Token.Span); }
        string reason = TerminalText.Clean(response.ErrorMessage ?? response.Error.ToString());
        throw new CliException(ExitCode.Failed, $"Authentication of {user} at {server} failed: {reason}");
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
