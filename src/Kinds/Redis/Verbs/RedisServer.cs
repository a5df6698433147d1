using System.Globalization;
using System.Net.Security;
using Quorate.Cli;
using Quorate.Doors.Host;
using Quorate.Settings;

namespace Quorate.Redis.Verbs;

/// <summary>Where a Redis is, and who we are there.</summary>
/// <param name="Host">Its name or address.</param>
/// <param name="Port">Its port.</param>
/// <param name="User">Null: the default one.</param>
/// <param name="Password">Null: it asks for none.</param>
/// <param name="Database">The only one that is meant; null: all.</param>
/// <param name="Tls">Null: without TLS.</param>
internal sealed record RedisServer(string Host, int Port, string? User, string? Password, int? Database, SslClientAuthenticationOptions? Tls)
{
    private const int UsualPort = 6379;

    private static readonly AddressForm Form = new(new UrlScheme("redis", "rediss", UsualPort));

    /// <summary>
    /// Reads <c>redis://[[user]:password@]host[:port][/database]</c>, <c>rediss://</c> for TLS, or a short address.
    /// </summary>
    /// <exception cref="CliException">It is no such URL.</exception>
    public static RedisServer Parse(string option, string text, SslClientAuthenticationOptions? tls)
    {
        if (!text.Contains("://", StringComparison.Ordinal))
        {
            text = Common.Addresses(option, text, Form with { PrefersTls = tls is not null })[0];
        }

        int database = 0;
        bool isUrl = Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "redis" or "rediss" && url.Host.Length > 0;
        string path = isUrl ? url!.AbsolutePath.Trim('/') : "";
        if (!isUrl || (path.Length > 0 && !int.TryParse(path, NumberStyles.None, CultureInfo.InvariantCulture, out database)))
        {
            // The value is not quoted, because it may contain a password.
            throw new CliException(
                ExitCode.Usage,
                $"{option} is not a Redis URL. Use redis://127.0.0.1:6379, or rediss://user:password@host:6379/0 with "
                + "TLS, a login and a database. Percent-encode special characters in the password.");
        }

        if (url!.Query.Split('?', '&').Any(static option => option.StartsWith("db=", StringComparison.Ordinal)))
        {
            throw new CliException(
                ExitCode.Usage, $"{option} does not take db=. Name the database in the path, as in redis://host/3.");
        }

        string[] login = url.UserInfo.Split(':', 2);
        return new RedisServer(
            url.Host, url.IsDefaultPort || url.Port < 0 ? UsualPort : url.Port, login[0].Length == 0 ? null : Uri.UnescapeDataString(login[0]),
            login.Length < 2 ? null : Uri.UnescapeDataString(login[1]), path.Length == 0 ? null : database, url.Scheme == "rediss" ? tls ?? new SslClientAuthenticationOptions() : null);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Host}:{Port}";
}
