using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;

namespace Quorate.Backup;

/// <summary>
/// Chooses the source of AWS credentials that the environment names, in the order of the AWS SDK. Unlike the SDK, it
/// has no default address for STS or for the instance metadata, and never falls back from one source to another.
/// </summary>
/// <param name="environment">Reads an environment variable.</param>
/// <param name="profiles">The files in ~/.aws.</param>
/// <param name="time">The clock.</param>
internal sealed class NamedCredentials(
    Func<string, string?> environment, ICredentialProfileSource profiles, TimeProvider time)
{
    // A program may replace the temporary credentials in a profile, so the files are read again.
    private static readonly TimeSpan ProfileLifetime = TimeSpan.FromMinutes(1);

    /// <summary>True if the operator has named the address of the instance metadata service.</summary>
    public bool NamesInstanceMetadata => Variable("AWS_EC2_METADATA_SERVICE_ENDPOINT") is not null;

    /// <summary>Chooses without any request. Returns null if the SDK is to ask the named metadata service.</summary>
    /// <exception cref="CredentialsException">No source is named, or its settings are incomplete.</exception>
    public AWSCredentials? Choose()
    {
        if (Variable("AWS_ACCESS_KEY_ID") is { } id
            && (Variable("AWS_SECRET_ACCESS_KEY") ?? Variable("AWS_SECRET_KEY")) is { } secret)
        {
            return Variable("AWS_SESSION_TOKEN") is { } token
                ? new SessionAWSCredentials(id, secret, token)
                : new BasicAWSCredentials(id, secret);
        }

        if (Variable("AWS_WEB_IDENTITY_TOKEN_FILE") is { } file)
        {
            return OfWebIdentity(file, Variable("AWS_ROLE_ARN"), Variable("AWS_ROLE_SESSION_NAME"));
        }

        if (OfProfile(Variable("AWS_PROFILE")) is { } profile) { return profile; }
        if ((Variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") ?? Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
            is not null)
        {
            return new GenericContainerCredentials();
        }

        return NamesInstanceMetadata ? null : throw new CredentialsException(
            "no usable AWS credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or "
            + "AWS_WEB_IDENTITY_TOKEN_FILE. For the role of an EC2 instance, set AWS_EC2_METADATA_SERVICE_ENDPOINT");
    }

    private string? Variable(string name) => environment(name) is { Length: > 0 } value ? value : null;

    private CredentialProfileOptions? Profile(string name) =>
        profiles.TryGetProfile(name, out CredentialProfile profile) ? profile.Options : null;

    private AWSCredentials? OfProfile(string? named)
    {
        string name = named ?? "default";
        return Profile(name) switch
        {
            null when named is not null => throw new CredentialsException(
                $"AWS_PROFILE is {name}, but the files in ~/.aws have no such profile"),
            { WebIdentityTokenFile: { Length: > 0 } file } options =>
                OfWebIdentity(file, options.RoleArn, options.RoleSessionName),
            { RoleArn.Length: > 0 } or { SsoRoleName.Length: > 0 } or { LoginSession.Length: > 0 } =>
                throw new CredentialsException(
                    $"the AWS profile {name} needs AssumeRole or a login, which Quorate does not perform. Use a "
                    + $"profile with 'credential_process = aws configure export-credentials --profile {name}'"),
            { AccessKey.Length: > 0, SecretKey.Length: > 0 } => new RenewedCredentials(ReadAsync, time),
            { CredentialProcess: { Length: > 0 } command } => new ProcessAWSCredentials(command),
            _ => null,
        };

        Task<ExpiringCredentials> ReadAsync() => Profile(name) is { AccessKey.Length: > 0, SecretKey.Length: > 0 } now
            ? Task.FromResult(new ExpiringCredentials(
                new(now.AccessKey, now.SecretKey, now.Token), time.GetUtcNow() + ProfileLifetime))
            : throw new CredentialsException($"the AWS profile {name} no longer has an access key");
    }

    private RenewedCredentials OfWebIdentity(string tokenFile, string? role, string? session)
    {
        if (string.IsNullOrEmpty(role))
        {
            throw new CredentialsException("web identity needs a role. Set AWS_ROLE_ARN, or role_arn in the profile");
        }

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
