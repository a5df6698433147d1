using System.Text;
using Quorate.Core;
using Quorate.Doors.Http1;
using Quorate.Fixtures;
using Quorate.S3.Door.Forms;
using Xunit;

namespace Quorate.S3.Tests.Http;

public sealed class S3RequestFuzzTests
{
    private static readonly string[] Splinters =
    [
        "", "\r", "\n", "\r\n", "\0", " ", "%", "%00", "/", "\\", "\"", ",", ";", ":", "=", "&", "-", "*", "\u00ff",
        "ffffffffffffffff", "9223372036854775807", "null", "[]", "\\ud800", "\r\n--edg",
    ];

    [Fact]
    [Trait("Category", "Slow")]
    public void A_damaged_request_causes_no_exception_no_server_error_and_no_leak()
    {
        var codes = new HashSet<string>();
        for (ulong seed = 0; seed < 3500; seed++)
        {
            var random = new Prng(seed);
            var door = new PipedDoor();
            using (door)
            {
                string response = (seed % 7) switch
                {
                    0 => door.Send(Damage(S3BodyTests.Streamed(9, "x-amz-checksum-crc32:y/Q5Jg==\r\n"), random)),
                    1 => door.Protect().Send(Damage(S3SignatureTests.Get, random)),
                    2 => door.Protect().Call(Damage(S3SignatureTests.Presigned, random), "", S3SignatureTests.Host),
                    3 => door.Protect().Send(S3FormTests.Post(Damage(S3FormTests.Signed(S3FormTests.Policy), random))),
                    4 => door.Protect().Send(S3FormTests.Post(S3FormTests.Signed(Damage(S3FormTests.Policy, random)))),
                    5 => door.Send(S3FormTests.Post(S3FormTests.Form(
                        "hi", "key=k", "success_action_redirect=" + Damage("http://localhost:1/a?b#c", random)))),
                    _ => door.Call("PUT /box?cors", Damage(S3CorsTests.Rules, random))
                        + door.Call("GET /box", "", "Origin: https://a.example.com"),
                };
                Assert.False(response.Contains("HTTP/1.1 500", StringComparison.Ordinal), $"seed {seed}");
                if (response.Length > 0) { codes.Add(PipedDoor.Code(response)); }
            }

            Assert.True(door.Serving.IsCompletedSuccessfully, $"seed {seed}");
        }

        Assert.Superset(new HashSet<string> { "200", "204", "BadDigest", "SignatureDoesNotMatch" }, codes);
    }

    [Fact]
    public async Task A_file_full_of_partial_boundaries_is_read_unchanged_in_any_pieces()
    {
        for (ulong seed = 0; seed < 1000; seed++)
        {
            var random = new Prng(seed);
            string file = string.Concat(
                Enumerable.Range(0, random.Below(30)).Select(_ => "\r\n--edg"[..random.Below(8)]));
            UploadForm form = await UploadForm.ReadAsync(
                new Pieces(S3FormTests.Form(file, $"a={file}"), random), "multipart/form-data; boundary=\"edge\"");
            var read = new StringBuilder();
            while (await form.PeekAsync() is { IsEmpty: false } bytes)
            {
                int count = 1 + random.Below(bytes.Length);
                read.Append(Encoding.Latin1.GetString(bytes.Span[..count]));
                form.Consume(count);
            }

            Assert.Equal((file, file), (form["a"], read.ToString()));
        }
    }

    [Fact]
    public void Percent_encoding_round_trips()
    {
        for (ulong seed = 0; seed < 500; seed++)
        {
            string text = Damage("a+b/%2F\u20ac", new Prng(seed));
            Assert.Equal(text, PercentEncoding.Decode(PercentEncoding.Encode(text, keepsSlash: seed % 2 == 0)));
        }
    }

    private static string Damage(string text, Prng random)
    {
        for (int left = 1 + random.Below(2); left > 0; left--)
        {
            int at = random.Below(text.Length);
            string rest = text[Math.Min(text.Length, at + random.Below(4))..];
            text = text[..at] + Splinters[random.Below(Splinters.Length)] + rest;
        }

        return text;
    }
}
