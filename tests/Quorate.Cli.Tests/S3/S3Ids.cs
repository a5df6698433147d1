using System.Text;
using Quorate.Cli.Tests.Kinds;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.S3;

/// <summary>Version ids and upload ids.</summary>
internal sealed class S3Ids : IdSample
{
    public override string[] Kinds => ["s3"];

    public override async Task<string[]> WriteAsync(Func<string, KindConnection> to, string value)
    {
        KindConnection s3 = to("s3");
        await s3.CallAsync("PUT /ids");
        byte[] enabled = [.. "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"u8];
        await s3.SucceedAsync("PUT /ids?versioning", enabled);
        RawS3Response put = await s3.SucceedAsync("PUT /ids/k", Encoding.UTF8.GetBytes(value));
        return [put.Headers["x-amz-version-id"], .. (await s3.SucceedAsync("POST /ids/k?uploads")).All("UploadId")];
    }

    public override async Task<string?> FindAsync(Func<string, KindConnection> to, string id)
    {
        RawS3Response found = await to("s3").CallAsync($"GET /ids/k?versionId={id}");
        if (found.Status == 200) { return found.Text; }
        Assert.Equal("NoSuchVersion", Assert.Single(found.All("Code")));
        return null;
    }
}
