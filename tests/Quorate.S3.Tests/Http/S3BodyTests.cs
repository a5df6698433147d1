using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;
using Quorate.Fixtures;
using Quorate.S3.Door;
using Quorate.S3.Door.Payloads;
using Xunit;
using static Quorate.Fixtures.PipedDoor;

namespace Quorate.S3.Tests.Http;

public sealed class S3BodyTests
{
    // The signatures of the head and of each chunk, from the two examples of chunked uploads in the S3 API Reference.
    private static readonly string[] Plain =
    [
        "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
        "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
        "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
        "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
    ];

    private static readonly string[] Trailing =
    [
        "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
        "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
        "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
        "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
        "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435",
    ];

    // These are the check values of the algorithms, for the text 123456789.
    [Theory]
    [InlineData("x-amz-checksum-crc32", "cbf43926")]
    [InlineData("x-amz-checksum-crc32c", "e3069283")]
    [InlineData("x-amz-checksum-crc64nvme", "ae8b14860a799888")]
    [InlineData("x-amz-checksum-sha1", "f7c3bc1d808e04732adf679965ccc34ca7ae3441")]
    [InlineData("x-amz-checksum-sha256", "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225")]
    [InlineData("x-amz-content-sha256", "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225")]
    [InlineData("content-md5", "25f9e794323b453885f5181f1b624d0b")]
    public void Only_a_body_with_the_right_digest_is_stored(string name, string hex)
    {
        using var door = new PipedDoor();
        bool isHex = name == PayloadClaims.FormHeader;
        string header = $"{name}: {(isHex ? hex : Convert.ToBase64String(Convert.FromHexString(hex)))}";
        Assert.Contains("\"25f9e794323b453885f5181f1b624d0b\"", door.Call("PUT /box/k", "123456789", header));
        Assert.All(["123456780", ""], wrong => Assert.Equal(
            isHex ? "XAmzContentSHA256Mismatch" : "BadDigest", Code(door.Call("PUT /box/k", wrong, header))));
        Assert.EndsWith("123456789", door.Call("GET /box/k"));
    }

    [Theory]
    [InlineData(9, "x-amz-checksum-crc32:y/Q5Jg==\r\n", "200")]
    [InlineData(9, "x-amz-checksum-crc32:y/Q5Jg==\n\r\n", "200")]
    [InlineData(9, "x-amz-checksum-crc32:z/Q5Jg==\r\n", "BadDigest")]
    [InlineData(9, "", "MalformedTrailerError")]
    [InlineData(8, "x-amz-checksum-crc32:y/Q5Jg==\r\n", "IncompleteBody")]
    [InlineData(10, "x-amz-checksum-crc32:y/Q5Jg==\r\n", "IncompleteBody")]
    public void An_unsigned_stream_is_checked_as_it_arrives_byte_by_byte(int length, string trailer, string code)
    {
        using var door = new PipedDoor();
        Assert.Equal(code, Code(string.Concat(Streamed(length, trailer).Select(next => door.Send($"{next}")))));
    }

    [Theory]
    [InlineData(false, "", "")]
    [InlineData(true, "", "")]
    [InlineData(false, "a\r\n400", "b\r\n400")]
    [InlineData(false, "b6c6", "b6c7")]
    [InlineData(false, "chunk-signature", "other")]
    [InlineData(true, "d81f", "d81e")]
    [InlineData(true, "sOO8", "sOO9")]
    public async Task Signed_chunks_are_verified_before_the_last_byte(bool hasTrailer, string old, string changed)
    {
        string[] signed = hasTrailer ? Trailing : Plain;
        int[] sizes = [65_536, 1024, 0];
        string text = string.Join(
            "\r\n", sizes.Select((size, i) => $"{size:x};chunk-signature={signed[i + 1]}\r\n{new string('a', size)}"));
        text += hasTrailer ? $"x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:{signed[4]}\r\n\r\n" : "\r\n";
        if (old.Length > 0) { text = text.Replace(old, changed, StringComparison.Ordinal); }
        var head = new HttpRequest();
        head.AddHeader(PayloadClaims.FormHeader, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" + (hasTrailer ? "-TRAILER" : ""));
        head.AddHeader("x-amz-decoded-content-length", "66560");
        if (hasTrailer) { head.AddHeader("x-amz-trailer", "x-amz-checksum-crc32c"); }

        using var key = new SigningKey(Secret, S3SignatureTests.Scope);
        var seed = new SignatureV4(KeyId, S3SignatureTests.Scope, "", signed[0], new(2013, 5, 24, 0, 0, 0, default));
        using var memory = new MemoryClient(new(), DoorScheduler.Pool, "", static () => { });
        using var body = new RequestBody(new Pieces(text, new Prng(1)), new(head), new(seed, key), memory, default);
        byte[] bytes = new byte[66_560];
        Exception? failure = await Record.ExceptionAsync(async () =>
        {
            for (int read = 0; read < bytes.Length;) { read += await body.ReadAsync(bytes.AsMemory(read)); }
            Assert.False(bytes.AsSpan().ContainsAnyExcept((byte)'a'));
        });
        if (old.Length == 0) { Assert.Null(failure); }
        else { Assert.Equal(S3Error.SignatureDoesNotMatch, Assert.IsType<S3Exception>(failure).Error); }
    }

    /// <summary>Returns an upload in aws-chunked within the chunks of HTTP.</summary>
    internal static string Streamed(int length, string trailer)
    {
        IEnumerable<string> chunks = $"4\r\n1234\r\n5\r\n56789\r\n0\r\n{trailer}\r\n".Chunk(11)
            .Select(static chunk => $"{chunk.Length:x}\r\n{new string(chunk)}\r\n");
        return Head(
            "PUT /box/k", "Transfer-Encoding: chunked", "x-amz-content-sha256: STREAMING-UNSIGNED-PAYLOAD-TRAILER",
            $"x-amz-decoded-content-length: {length}", "x-amz-trailer: x-amz-checksum-crc32")
            + string.Concat(chunks) + "0\r\n\r\n";
    }
}
