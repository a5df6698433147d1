using System.Net;
using System.Net.Sockets;
using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.RuntimeDependencies;
using Amazon.S3;

namespace Quorate.Backup;

/// <summary>Sends requests to one bucket: with a deadline, with retries, and with errors for the operator.</summary>
/// <param name="client">The SDK's client, which this object owns.</param>
/// <param name="name">The bucket.</param>
internal sealed class S3Bucket(AmazonS3Client client, string name) : IDisposable
{
    /// <summary>How long a request without a large body may take, including the SDK's own retries.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(60);

    // The pauses add up to half a minute, which outlasts the restart of a server.
    private const int MaxRetries = 5;

    // These take 7 s, so that "backup schedule set" still reports a lasting failure within its timeout.
    private const int MaxCredentialRetries = 3;

    private bool _hasAnswered;

    /// <summary>The name of the bucket.</summary>
    public string Name => name;

    // The URL itself may hold a password.
    private string Server => Uri.TryCreate(client.Config.ServiceURL, UriKind.Absolute, out Uri? url)
        ? $"the S3 endpoint {url.Scheme}://{url.Authority}"
        : $"Amazon S3 in {client.Config.RegionEndpoint?.SystemName}";

    /// <summary>Creates the client from the AWS environment variables and files.</summary>
    /// <exception cref="IOException">They are invalid.</exception>
    public static S3Bucket Open(string name)
    {
        try
        {
            var config = new AmazonS3Config();
            string? endpoint = config.ServiceURL;

            // Only Amazon's own S3 can be in the region that the instance metadata names.
            RegionEndpoint region =
                FallbackRegionFactory.GetRegionEndpoint(includeInstanceMetadata: endpoint is null)
                ?? RegionEndpoint.USEast1;
            if (endpoint is null) { config.RegionEndpoint = region; }
            else { (config.ServiceURL, config.AuthenticationRegion) = (endpoint, region.SystemName); }
            Compatible(config);
            AWSCredentials? identity = new CredentialSettings(
                Environment.GetEnvironmentVariable, new CredentialProfileStoreChain(), TimeProvider.System).Find();
            return new(identity is null ? new AmazonS3Client(config) : new AmazonS3Client(identity, config), name);
        }
        catch (CredentialsException e)
        {
            throw new IOException($"Cannot use the bucket {name}: {e.Message}.", e);
        }
        catch (Exception e) when (e is AmazonClientException or ArgumentException or InvalidOperationException
            or FormatException or InvalidDataException)
        {
            // The SDK's message can quote a line of the credentials file.
            throw new IOException(
                "The AWS settings are invalid. Check that AWS_ENDPOINT_URL is a URL such as https://minio:9000, and "
                + "check AWS_REGION, AWS_PROFILE and the files in ~/.aws.", e);
        }
    }

    /// <summary>Avoids the features of Amazon's service that other S3 servers lack.</summary>
    public static AmazonS3Config Compatible(AmazonS3Config config)
    {
        config.ForcePathStyle = config.ServiceURL is not null;
        config.RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED;
        config.ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED;
        config.ConnectTimeout = TimeSpan.FromSeconds(5);
        return config;
    }

    /// <summary>True if a failure may pass, so that the same request may succeed later.</summary>
    public static bool IsTransient(Exception e) => e switch
    {
        CredentialsException failure => failure.IsTransient,
        AmazonServiceException { StatusCode: not 0 and not HttpStatusCode.OK } refusal =>
            refusal.StatusCode is >= HttpStatusCode.InternalServerError or HttpStatusCode.TooManyRequests
            || refusal.ErrorCode == "RequestTimeout",
        AmazonServiceException { InnerException: { } cause } => IsTransient(cause),
        _ => e is HttpRequestException or IOException or SocketException or TimeoutException
            or OperationCanceledException,
    };

    /// <summary>Sends a request that is safe to repeat.</summary>
    /// <param name="action">What it does, such as "write s3://bucket/file".</param>
    /// <param name="send">Builds and sends the request. It is called for each retry.</param>
    /// <param name="stop">Cancels the request.</param>
    /// <param name="timeout">The deadline of each attempt. Default: <see cref="RequestTimeout"/>.</param>
    /// <exception cref="IOException">It failed; <see cref="FileNotFoundException"/> for an absent key.</exception>
    public async Task<T> SendAsync<T>(
        string action, Func<AmazonS3Client, CancellationToken, Task<T>> send, CancellationToken stop,
        TimeSpan? timeout = null)
    {
        for (int retry = 0; ; retry++)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
            limit.CancelAfter(timeout ?? RequestTimeout);
            try
            {
                T response = await send(client, limit.Token);
                _hasAnswered = true;
                return response;
            }
            catch (Exception e) when (e is AmazonServiceException or AmazonClientException
                or ProcessAWSCredentialException || IsTransient(e))
            {
                stop.ThrowIfCancellationRequested();

                // A server that never answered is more likely misconfigured than restarting.
                int retries = _hasAnswered ? MaxRetries : e is CredentialsException ? MaxCredentialRetries : 0;
                if (!IsTransient(e) || retry >= retries) { throw Explain(action, e); }
            }

            await Task.Delay(TimeSpan.FromSeconds(1 << retry), stop);
        }
    }

    /// <summary>Describes a failure in one sentence, with advice and without credentials.</summary>
    public IOException Explain(string action, Exception e)
    {
        string reason = e switch
        {
            CredentialsException => e.Message,

            // The SDK's message can quote the output of the program.
            ProcessAWSCredentialException => CredentialProcess.Failed,
            AmazonServiceException { ErrorCode: { Length: > 0 } code } refusal => Refusal(code, refusal),
            OperationCanceledException or TimeoutException => $"{Server} did not respond in time",
            _ when IsTransient(e) => $"the connection to {Server} failed: {e.GetBaseException().Message.TrimEnd('.')}",
            MissingRuntimeDependencyException => CredentialSettings.Unsupported,
            AmazonClientException =>
                "no usable AWS credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE",
            _ => $"{Server} does not respond like an S3 server. Check AWS_ENDPOINT_URL",
        };
        string message = $"Cannot {action}: {reason}.";
        return e is AmazonServiceException { ErrorCode: "NoSuchKey" } ? new FileNotFoundException(message, e)
            : IsTransient(e) && e is not AmazonServiceException { StatusCode: HttpStatusCode.InternalServerError }
                ? new StorageOutageException(message, e)
            : new IOException(message, e);
    }

    /// <inheritdoc/>
    public void Dispose() => client.Dispose();

    private string Refusal(string code, AmazonServiceException e) => code switch
    {
        "NoSuchBucket" => $"{Server} has no bucket {name}. Create the bucket first",
        "NoSuchKey" => "the object does not exist",
        "InvalidAccessKeyId" => $"{Server} does not know the access key. Check AWS_ACCESS_KEY_ID",
        "SignatureDoesNotMatch" => $"{Server} rejects the secret key. Check AWS_SECRET_ACCESS_KEY",
        "ExpiredToken" => "the session token has expired. Use a source that renews it, such as web identity",
        "AccessDenied" => $"{Server} denies access. Check the permissions of the credentials",
        "PermanentRedirect" or "AuthorizationHeaderMalformed" or "InvalidRegion" =>
            $"the bucket is in another region. Set AWS_REGION ({code}: {e.Message.TrimEnd('.')})",
        _ => $"{Server} responded with {code}: {e.Message.TrimEnd('.')}",
    };
}
