using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;

namespace Quorate.Backup;

/// <summary>
/// Detects that the default credential chain of the AWS SDK would choose web identity, which the SDK cannot perform
/// without its STS package, or a <see cref="CredentialProcess"/>. The SDK handles every other source.
/// </summary>
/// <param name="environment">Reads an environment variable.</param>
/// <param name="profiles">The files in ~/.aws.</param>
/// <param name="time">The clock.</param>
internal sealed class CredentialSettings(
    Func<string, string?> environment, ICredentialProfileSource profiles, TimeProvider time)
{
    /// <summary>The error for the sources that need further packages of the SDK.</summary>
    public const string Unsupported =
        "AssumeRole and IAM Identity Center are not supported directly. Use a profile with "
        + "'credential_process = aws configure export-credentials --profile NAME'";

    /// <summary>Sends no request. Returns null if the SDK is to find the credentials.</summary>
    /// <exception cref="CredentialsException">The source is not supported, or lacks the URL of STS.</exception>
    public AWSCredentials? Find()
    {
        if (Variable("AWS_ACCESS_KEY_ID") is not null
            && (Variable("AWS_SECRET_ACCESS_KEY") ?? Variable("AWS_SECRET_KEY")) is not null)
        {
            return null;
        }

        return Of(Variable("AWS_WEB_IDENTITY_TOKEN_FILE"), Variable("AWS_ROLE_ARN"), Variable("AWS_ROLE_SESSION_NAME"))
            ?? (Profile() is { } set ? Of(set) : null);
    }

    private string? Variable(string name) => environment(name) is { Length: > 0 } value ? value : null;

    private CredentialProfileOptions? Profile()
    {
        try
        {
            return profiles.TryGetProfile(Variable("AWS_PROFILE") ?? "default", out CredentialProfile profile)
                ? profile.Options
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return null; // The SDK decides what an unreadable file means.
        }
    }

    private RenewedCredentials? Of(CredentialProfileOptions profile) =>
        Of(profile.WebIdentityTokenFile, profile.RoleArn, profile.RoleSessionName) ?? profile switch
        {
            { RoleArn.Length: > 0, SourceProfile.Length: > 0 } => throw new CredentialsException(Unsupported),
            { CredentialProcess: { Length: > 0 } command, AccessKey: null or "" } =>
                new RenewedCredentials(() => CredentialProcess.FetchAsync(command), time),
            _ => null,
        };

    private RenewedCredentials? Of(string? tokenFile, string? role, string? session)
    {
        // The SDK also skips web identity without a role. A relative path works, as in the AWS CLI.
        if (string.IsNullOrEmpty(tokenFile) || string.IsNullOrEmpty(role)) { return null; }
        string? url = Variable("AWS_ENDPOINT_URL_STS") ?? Variable("AWS_ENDPOINT_URL");
        if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? endpoint) || endpoint.Scheme is not ("https" or "http"))
        {
            throw new CredentialsException(
                "web identity needs the URL of STS. Set AWS_ENDPOINT_URL_STS, for example to "
                + "https://sts.eu-west-1.amazonaws.com");
        }

        return new(new WebIdentity(endpoint, tokenFile, role, session ?? "quorate-backup").FetchAsync, time);
    }
}
