using System.Security.Cryptography;
using System.Text;

namespace Quorate.Fixtures;

/// <summary>The ways in which objects, versions and uploads go. The first value is large enough for a volume.</summary>
internal static class S3Removals
{
    public static IEnumerable<Removal> All()
    {
        string upload = "";
        var parts = new Removal("AbortMultipartUpload", client => SendAsync(client, $"DELETE {upload}"))
        {
            PrepareAsync = async client =>
                upload = $"/list/u?uploadId={(await SendAsync(client, "POST /list/u?uploads")).All("UploadId")[0]}",
            StoreAsync = (client, i, value) => SendAsync(client, $"PUT {upload}&partNumber={i + 1}", Sized(i, value)),
        };
        var objects = new Removal("DeleteObjects", DeleteVersionsAsync)
        {
            StoreAsync = static (client, i, value) => SendAsync(client, $"PUT /list/k{i}", Sized(i, value)),
        };
        var versions = new Removal("deleting versions", DeleteVersionsAsync)
        {
            PrepareAsync = static client => SendAsync(
                client, "PUT /list?versioning",
                "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"),
            StoreAsync = static (client, i, value) => SendAsync(client, "PUT /list/k", Sized(i, value)),
        };

        // Small objects share a value file, which is not rewritten while most of it is live.
        var third = new Removal("deleting a third of a value file", static async client =>
        {
            await SendAsync(client, "DELETE /list/k0");
            await SendAsync(client, "DELETE /list/k1");
        })
        {
            StoreAsync = static (client, i, value) => SendAsync(client, $"PUT /list/k{i % 6}", value),
        };
        return
        [
            third,
            parts, ByRule(parts, "AbortIncompleteMultipartUpload", "DaysAfterInitiation"),
            objects, ByRule(objects, "Expiration", "Days"),
            versions, ByRule(versions, "NoncurrentVersionExpiration", "NoncurrentDays"),
        ];
    }

    private static string Sized(int number, string value) => number == 0 ? value.PadRight(300_000) : value;

    private static Removal ByRule(Removal data, string action, string days) => data with
    {
        Name = action,
        RemoveAsync = client => SendAsync(
            client, "PUT /list?lifecycle",
            "<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status>"
            + $"<{action}><{days}>1</{days}></{action}></Rule></LifecycleConfiguration>"),
        After = TimeSpan.FromDays(3),
    };

    private static async Task DeleteVersionsAsync(KindConnection client)
    {
        RawS3Response listing = await SendAsync(client, "GET /list?versions");
        IEnumerable<string> versions = listing.All("Key").Zip(
            listing.All("VersionId"),
            static (key, id) => $"<Object><Key>{key}</Key><VersionId>{id}</VersionId></Object>");
        await SendAsync(client, "POST /list?delete", $"<Delete>{string.Concat(versions)}</Delete>");
    }

    private static Task<RawS3Response> SendAsync(KindConnection client, string line, string text = "")
    {
        byte[] body = Encoding.ASCII.GetBytes(text);
        return text is ['<', ..]
            ? client.SucceedAsync(line, body, ("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(body))))
            : client.SucceedAsync(line, body);
    }
}
