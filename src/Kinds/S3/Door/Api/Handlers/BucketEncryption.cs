using System.Text;
using Quorate.Core;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>
/// Serves SSE-S3. In a cluster that requires encryption at rest, every bucket has it and cannot lose it, as in Amazon
/// S3. Responses follow the cluster, so data that is restored into another one never claims an encryption that it
/// lacks. The stored setting only lets an object be copied onto itself, which is how S3 encrypts old objects.
/// </summary>
internal static class BucketEncryption
{
    /// <summary>The header of requests and responses.</summary>
    public const string Header = "x-amz-server-side-encryption";

    /// <summary>The only algorithm.</summary>
    public const string Algorithm = "AES256";

    /// <summary>What is not implemented in other clusters.</summary>
    public const string Unavailable = "server-side encryption unless all members encrypt at rest";

    /// <summary>What is not implemented in any cluster.</summary>
    public const string OtherKeys = "server-side encryption with KMS or with the client's key; use AES256";

    private const string Root = "ServerSideEncryptionConfiguration";
    private const string Default = "ApplyServerSideEncryptionByDefault";

    /// <summary>Serves GetBucketEncryption.</summary>
    public static ValueTask GetAsync(ApiCall call) => call.IsEncrypted
        ? call.SendAsync(new XmlOutput(Root).Open("Rule").Open(Default).Add("SSEAlgorithm", Algorithm).Close()
            .Add("BucketKeyEnabled", false))
        : throw new S3Exception(S3Error.ServerSideEncryptionConfigurationNotFoundError);

    /// <summary>Serves PutBucketEncryption. A bucket key concerns only KMS, so that element is ignored.</summary>
    public static async ValueTask PutAsync(ApiCall call)
    {
        if (!call.IsEncrypted) { throw ApiErrors.NotImplemented(Unavailable); }
        XmlInput document = await call.ReadXmlAsync(Root).ConfigureAwait(false);
        XmlInput rule = document.Only("Rule").Child("Rule") ?? throw XmlInput.Malformed("The element Rule is missing.");
        if (rule.Child(Default) is { } chosen
            && (chosen.Required("SSEAlgorithm") != Algorithm || chosen.Value("KMSMasterKeyID") is { Length: > 0 }))
        {
            throw ApiErrors.NotImplemented(OtherKeys);
        }

        if (call.Exchange.Keyspace.Node.Level < FeatureLevel.ConfiguredEncryption)
        {
            await call.Response.SendAsync(200).ConfigureAwait(false);
            return;
        }

        await call.SetDocumentAsync(BucketDocument.Encryption, Encoding.ASCII.GetBytes(Algorithm))
            .ConfigureAwait(false);
    }

    /// <summary>Serves DeleteBucketEncryption.</summary>
    public static ValueTask DeleteAsync(ApiCall call) => call.Bucket.Has(BucketDocument.Encryption)
        ? call.SetDocumentAsync(BucketDocument.Encryption, default)
        : call.Response.SendAsync(204);
}
