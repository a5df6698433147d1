using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;
using Amazon.S3;

namespace Quorate.Aws;

/// <summary>Connects the clients of the AWS SDK to a Quorate cluster.</summary>
public static class QuorateAwsExtensions
{
    /// <summary>
    /// Makes an S3, DynamoDB or SQS client use any member that is healthy. It sets <c>ServiceURL</c>,
    /// <c>HttpClientFactory</c>, a region if there is none, and <c>ForcePathStyle</c> for S3.
    /// </summary>
    /// <typeparam name="T">The type of the client's configuration.</typeparam>
    /// <param name="config">The client's configuration.</param>
    /// <param name="connectionString">The members' URLs for this protocol, separated by commas.</param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <returns>The same configuration.</returns>
    /// <exception cref="ArgumentException">The connection string or an option is invalid.</exception>
    public static T UseQuorate<T>(this T config, string connectionString, QuorateAwsOptions? options = null)
        where T : ClientConfig
    {
        ArgumentNullException.ThrowIfNull(config);
        options ??= new();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.MemberTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.MemberTimeout, TimeSpan.FromDays(1));
        Uri[] members = Parse(connectionString);
        config.HttpClientFactory = new Factory(members, options, Trust(options));
        config.ServiceURL = members[0].AbsoluteUri;
        config.AuthenticationRegion ??= "us-east-1";
        if (config is AmazonS3Config s3) { s3.ForcePathStyle = true; }
        return config;
    }

    // The message does not repeat the text, which could contain a password.
    private static Uri[] Parse(string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        List<Uri> members = [];
        foreach (string text in connectionString.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
                || url is not { Scheme: "http" or "https", UserInfo: "", PathAndQuery: "/", Fragment: "" }
                || (members.Count > 0 && url.Scheme != members[0].Scheme))
            {
                throw new ArgumentException(
                    $"Address {members.Count + 1} of the connection string is invalid. Write all addresses as "
                    + "http://HOST:PORT, or all as https://HOST:PORT, and separate them by commas.",
                    nameof(connectionString));
            }

            members.Add(url);
        }

        return [.. members];
    }

    private static X509ChainPolicy? Trust(QuorateAwsOptions options)
    {
        if (options.CaFile is null) { return null; }
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(options.CaFile);
        return policy.CustomTrustStore.Count > 0
            ? policy
            : throw new ArgumentException($"The CaFile '{options.CaFile}' has no PEM certificate.", nameof(options));
    }

    private sealed class Factory(Uri[] urls, QuorateAwsOptions options, X509ChainPolicy? trust) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig)
        {
            var check = new Uri(urls[0], clientConfig is AmazonS3Config ? "/minio/health/ready" : "/");
            Member[] members = [.. urls.Select(url => new Member(url, check, clientConfig, options, trust))];
            var client = new HttpClient(new FailoverHandler(members, options.Time));
            if (clientConfig.Timeout is { } timeout) { client.Timeout = timeout; }
            return client;
        }

        // The client knows which members are healthy, so it must outlive a request.
        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;
    }
}
