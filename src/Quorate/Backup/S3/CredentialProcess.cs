using System.Globalization;
using System.Text.Json;
using Amazon.Runtime;
using Quorate.Node.Encryption;

namespace Quorate.Backup;

/// <summary>
/// Runs the <c>credential_process</c> of an AWS profile. The SDK would look for the shell in the current directory.
/// </summary>
internal static class CredentialProcess
{
    /// <summary>The error, which quotes nothing that the program has printed.</summary>
    public const string Failed = "the credential_process of the AWS profile failed. Run it to see why";

    private const string Setting = "credential_process";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(45);

    /// <summary>Runs the command once.</summary>
    /// <exception cref="CredentialsException">It failed, or printed no credentials.</exception>
    public static async Task<ExpiringCredentials> FetchAsync(string command)
    {
        try
        {
            List<string> words = Platform.IsWindows ? KeyCommand.Split(Setting, command) : ["/bin/sh", "-c", command];
            byte[] output = await KeyCommand.RunAsync(Setting, words, Timeout, CancellationToken.None);
            using var document = JsonDocument.Parse(output);
            return (Text("AccessKeyId"), Text("SecretAccessKey")) is ({ Length: > 0 } id, { Length: > 0 } secret)
                ? new(new ImmutableCredentials(id, secret, Text("SessionToken")), ExpiryOf(Text("Expiration")))
                : throw new CredentialsException(Failed);

            string? Text(string name) =>
                document.RootElement.TryGetProperty(name, out JsonElement value) ? value.GetString() : null;
        }
        catch (Exception e) when (e is IOException or JsonException or InvalidOperationException or FormatException)
        {
            throw new CredentialsException(Failed, isTransient: e is MasterKeyException { IsTransient: true });
        }
    }

    private static DateTimeOffset ExpiryOf(string? text) => string.IsNullOrEmpty(text)
        ? DateTimeOffset.MaxValue
        : DateTimeOffset.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);
}
