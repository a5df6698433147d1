using System.Globalization;
using System.Net;
using System.Xml;
using System.Xml.Linq;
using Amazon.Runtime;
using Quorate.Cli;

namespace Quorate.Backup;

/// <summary>Exchanges an OpenID Connect token for temporary credentials, with AssumeRoleWithWebIdentity.</summary>
/// <param name="endpoint">The STS endpoint that the operator named.</param>
/// <param name="tokenFile">Holds the token. It is read for each exchange, because Kubernetes replaces it.</param>
/// <param name="role">The ARN of the role.</param>
/// <param name="session">The name of the session.</param>
internal sealed class WebIdentity(Uri endpoint, string tokenFile, string role, string session)
{
    private const int MaxBytes = 64 * 1024;
    private const int MaxReasonLength = 300;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    // The URL itself may hold a password.
    private string Server => $"the STS endpoint {endpoint.Scheme}://{endpoint.Authority}";

    /// <summary>Performs one exchange.</summary>
    /// <exception cref="CredentialsException">It failed.</exception>
    public async Task<ExpiringCredentials> FetchAsync()
    {
        string token = await ReadTokenAsync();
        (HttpStatusCode status, XDocument? body) = await PostAsync(token);
        if (status != HttpStatusCode.OK)
        {
            string reason = Text("Code") is { } code ? $"{code}: {Text("Message")}" : $"HTTP status {(int)status}";
            reason = TerminalText.Clean(reason.Replace(token, "(token not shown)", StringComparison.Ordinal));
            throw new CredentialsException(
                $"{Server} issued no credentials for the role {role} "
                + $"({reason[..Math.Min(reason.Length, MaxReasonLength)].TrimEnd('.')})",
                isTransient: status is >= HttpStatusCode.InternalServerError or HttpStatusCode.TooManyRequests
                    || Text("Code") is "Throttling" or "IDPCommunicationError");
        }

        return (Text("AccessKeyId"), Text("SecretAccessKey"), Text("SessionToken")) is ({ } id, { } secret, { } proof)
            && DateTimeOffset.TryParse(
                Text("Expiration"), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal,
                out DateTimeOffset expires)
            ? new(new ImmutableCredentials(id, secret, proof), expires)
            : throw new CredentialsException($"{Server} does not respond like STS. Check AWS_ENDPOINT_URL_STS");

        string? Text(string name) =>
            body?.Descendants().FirstOrDefault(one => one.Name.LocalName == name)?.Value.Trim() is { Length: > 0 } text
                ? text
                : null;
    }

    private async Task<string> ReadTokenAsync()
    {
        char[] buffer = new char[MaxBytes];
        try
        {
            using var file = new StreamReader(tokenFile);
            int length = await file.ReadBlockAsync(buffer);
            return length < buffer.Length && buffer.AsSpan(0, length).Trim().ToString() is { Length: > 0 } token
                ? token
                : throw new CredentialsException($"the web identity token file {tokenFile} is empty or too large");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CredentialsException($"the web identity token cannot be read: {e.Message.TrimEnd('.')}");
        }
    }

    private async Task<(HttpStatusCode Status, XDocument? Body)> PostAsync(string token)
    {
        // A redirect would send the token to an address that the operator did not name.
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false })
        {
            Timeout = Timeout,
            MaxResponseContentBufferSize = MaxBytes,
        };
        using var form = new FormUrlEncodedContent(new Dictionary<string, string>
        {
            ["Action"] = "AssumeRoleWithWebIdentity",
            ["Version"] = "2011-06-15",
            ["RoleArn"] = role,
            ["RoleSessionName"] = session,
            ["WebIdentityToken"] = token,
        });
        HttpStatusCode status = default;
        try
        {
            using HttpResponseMessage response = await http.PostAsync(endpoint, form);
            status = response.StatusCode;
            using var xml = XmlReader.Create(await response.Content.ReadAsStreamAsync());
            return (status, XDocument.Load(xml));
        }
        catch (XmlException)
        {
            return (status, null);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            throw new CredentialsException(
                e is HttpRequestException
                    ? $"the connection to {Server} failed: {e.GetBaseException().Message.TrimEnd('.')}"
                    : $"{Server} did not respond in time",
                isTransient: true);
        }
    }
}
