using Quorate.S3.Door.Api;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Cors;

/// <summary>Serves the CORS configuration of a bucket. The index stores the XML that a GET returns.</summary>
internal static class CorsHandlers
{
    private const int MaxBytes = 64 * 1024;

    /// <summary>Serves GetBucketCors.</summary>
    public static ValueTask GetAsync(ApiCall call) => call.Response.SendAsync(
        200, call.Document(BucketDocument.Cors, S3Error.NoSuchCORSConfiguration), "application/xml");

    /// <summary>Serves PutBucketCors.</summary>
    public static async ValueTask PutAsync(ApiCall call)
    {
        CorsRule[] rules = CorsRule.ReadAll(await call.ReadXmlAsync(CorsRule.Root).ConfigureAwait(false));
        ReadOnlyMemory<byte> document = CorsRule.WriteAll(rules).Finish();
        if (document.Length > MaxBytes) { throw XmlInput.Malformed("A CORS configuration has at most 64 KiB."); }
        await call.SetDocumentAsync(BucketDocument.Cors, document).ConfigureAwait(false);
    }

    /// <summary>Serves DeleteBucketCors.</summary>
    public static ValueTask DeleteAsync(ApiCall call) => call.SetDocumentAsync(BucketDocument.Cors, default);
}
