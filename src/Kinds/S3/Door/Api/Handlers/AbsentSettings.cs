using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Xml;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>
/// The bucket settings of features that this server lacks. Every bucket answers like a new bucket of S3. A client may
/// write the value that is in force, and delete what is absent. Any other write would promise something, and gets 501.
/// </summary>
internal static class AbsentSettings
{
    /// <summary>Returns their rows of the operation table.</summary>
    public static S3Operation[] Rows() =>
    [
        .. Constant("Logging", "logging", "BucketLogging", "access logs", "BucketLoggingStatus"),
        .. Constant(
            "RequestPayment", "requestPayment", "BucketRequestPayment", "payment by the requester",
            "RequestPaymentConfiguration", ("Payer", "BucketOwner")),
        .. Constant("Abac", "abac", "BucketAbac", "access control by tags", "AbacStatus", ("Status", "Disabled")),

        Read("Encryption", "encryption", "EncryptionConfiguration", BucketEncryption.GetAsync),
        Write("Put", "Encryption", "encryption", "PutEncryptionConfiguration", BucketEncryption.PutAsync),
        Write("Delete", "Encryption", "encryption", "PutEncryptionConfiguration", BucketEncryption.DeleteAsync),

        .. Missing(
            "Replication", "replication", "ReplicationConfiguration", S3Error.ReplicationConfigurationNotFoundError),
        .. Missing("Website", "website", "BucketWebsite", S3Error.NoSuchWebsiteConfiguration, "Delete"),
        .. Missing(
            "MetadataConfiguration", "metadataConfiguration", "BucketMetadataTableConfiguration",
            S3Error.MetadataConfigurationNotFound, "Delete"),
        .. Missing(
            "MetadataTableConfiguration", "metadataTable", "BucketMetadataTableConfiguration",
            S3Error.MetadataConfigurationNotFound, "Delete"),

        .. Listed("AnalyticsConfiguration", "analytics", "ListBucketAnalyticsConfigurationResult"),
        .. Listed("InventoryConfiguration", "inventory", "ListInventoryConfigurationsResult"),
        .. Listed("MetricsConfiguration", "metrics", "ListMetricsConfigurationsResult"),
        .. Listed(
            "IntelligentTieringConfiguration", "intelligent-tiering",
            "ListBucketIntelligentTieringConfigurationsOutput"),
    ];

    // A document that always exists, and has at most one element.
    private static S3Operation[] Constant(
        string name, string subresource, string action, string feature, string root,
        (string Name, string Text)? element = null)
    {
        return [Read(name, subresource, action, GetAsync), Write("Put", name, subresource, $"Put{action}", PutAsync)];

        ValueTask GetAsync(ApiCall call) => call.SendAsync(new XmlOutput(root).Add(element?.Name ?? "", element?.Text));

        async ValueTask PutAsync(ApiCall call)
        {
            XmlInput document = await call.ReadXmlAsync(root).ConfigureAwait(false);
            if (document.Children.Any(child => (child.Name, child.Text) != element))
            {
                throw ApiErrors.NotImplemented(feature);
            }

            await call.Response.SendAsync(200).ConfigureAwait(false);
        }
    }

    // A document that does not exist. The verb begins the action that its deletion needs.
    private static S3Operation[] Missing(
        string name, string subresource, string action, S3Error error, string verb = "Put") =>
    [
        Read(name, subresource, action, call => throw new S3Exception(error).With("BucketName", call.Bucket.Name)),
        Write("Delete", name, subresource, verb + action, DeleteAsync),
    ];

    // A list of documents with ids, which is empty.
    private static S3Operation[] Listed(string name, string subresource, string root) =>
    [
        Read(name, subresource, name, call => call.Request.Query("id") is null
            ? call.SendAsync(new XmlOutput(root).Add("IsTruncated", false))
            : throw new S3Exception(S3Error.NoSuchConfiguration)),
        Write("Delete", name, subresource, $"Put{name}", DeleteAsync),
    ];

    private static ValueTask DeleteAsync(ApiCall call) => call.Response.SendAsync(204);

    private static S3Operation Read(string name, string subresource, string action, Func<ApiCall, ValueTask> serve) =>
        new($"GetBucket{name}", $"GET /bucket?{subresource}", new($"s3:Get{action}", Right.SomeKey, null), serve);

    private static S3Operation Write(
        string verb, string name, string subresource, string action, Func<ApiCall, ValueTask> serve) => new(
        $"{verb}Bucket{name}", $"{verb.ToUpperInvariant()} /bucket?{subresource}",
        new S3Action($"s3:{action}", Right.ManageBucket, null), serve);
}
