using System.Text;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Requests with texts as bodies, and with headers in the form <c>name: value</c>.</summary>
internal static class ApiCalls
{
    /// <summary>Sends a request that must succeed.</summary>
    public static async Task<RawS3Response> OkAsync(
        this KindConnection client, string line, string body = "", params string[] headers)
    {
        RawS3Response response = await SendAsync(client, line, body, headers);
        Assert.True(response.Status < 300, $"{line}: {response.Status} {response.Text}");
        return response;
    }

    /// <summary>Sends a request whose error code, or else whose status, must be the expected one.</summary>
    public static async Task<RawS3Response> ExpectAsync(
        this KindConnection client, string expected, string line, string body = "", params string[] headers)
    {
        RawS3Response response = await SendAsync(client, line, body, headers);
        string actual = response is { Status: >= 400, Body: not [] } ? response.All("Code")[0] : $"{response.Status}";
        Assert.True(actual == expected, $"{line} {string.Join(' ', headers)}: {response.Status} {response.Text}");
        return response;
    }

    public static async Task<string> TextAsync(this KindConnection client, string target, params string[] headers) =>
        (await client.OkAsync($"GET {target}", "", headers)).Text;

    /// <summary>Begins an upload, and returns its target.</summary>
    public static async Task<string> BeginUploadAsync(this KindConnection client, string path, params string[] more) =>
        $"{path}?uploadId={(await client.OkAsync($"POST {path}?uploads", "", more)).All("UploadId")[0]}";

    /// <summary>Uploads parts, and returns the document that completes the upload.</summary>
    public static async Task<string> PutPartsAsync(this KindConnection client, string upload, params string[] parts)
    {
        List<string> etags = [];
        foreach (string part in parts)
        {
            etags.Add((await client.OkAsync($"PUT {upload}&partNumber={etags.Count + 1}", part)).Headers["etag"]);
        }

        return Completion([.. etags]);
    }

    public static string Completion(params string[] etags) => "<CompleteMultipartUpload>"
        + string.Concat(etags.Select((etag, i) => $"<Part><PartNumber>{i + 1}</PartNumber><ETag>{etag}</ETag></Part>"))
        + "</CompleteMultipartUpload>";

    public static string Deletion(params string[] keys) =>
        $"<Delete>{string.Concat(keys.Select(static key => $"<Object><Key>{key}</Key></Object>"))}</Delete>";

    public static string TagsOf(string key, string value) =>
        $"<Tagging><TagSet><Tag><Key>{key}</Key><Value>{value}</Value></Tag></TagSet></Tagging>";

    /// <summary>Returns a statement about the bucket <c>box</c>, with single quotes.</summary>
    public static string Statement(string effect, string user, string action, string path, string condition = "") =>
        $"{{'Effect':'{effect}','Principal':{{'AWS':'{user}'}},'Action':'s3:{action}',"
        + $"'Resource':'arn:aws:s3:::box{path}','Condition':{{{condition}}}}}";

    public static string PolicyOf(params string[] statements) =>
        $"{{'Version':'2012-10-17','Statement':[{string.Join(',', statements)}]}}".Replace('\'', '"');

    private static Task<RawS3Response> SendAsync(KindConnection client, string line, string body, string[] headers) =>
        client.CallAsync(
            line, Encoding.UTF8.GetBytes(body),
            [.. headers.Select(static header => header.Split(": ", 2)).Select(static pair => (pair[0], pair[1]))]);
}
