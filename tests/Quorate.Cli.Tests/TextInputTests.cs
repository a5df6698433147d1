using System.Text;
using Quorate.Kafka.Verbs;
using Quorate.Node.Files;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Commands read text as Windows saves it, and binary values exactly.</summary>
public sealed class TextInputTests
{
    private const string Text = "Jörg:\U0001F600\r\n\r\n上\r\n";

    public static TheoryData<string> Encodings => ["utf-8", "utf-16", "utf-16BE", "utf-32"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Encodings))]
    public async Task Marked_text_is_read_even_if_it_arrives_byte_by_byte(string encoding)
    {
        byte[] saved = Saved(encoding, Text);
        int limit = Encoding.UTF8.GetByteCount(Text);
        ReadOnlyMemory<byte> whole = await TextInput.ReadAsync(new Trickle(saved), limit, "too large", Stop);
        Assert.Equal(Text, Encoding.UTF8.GetString(whole.Span));
        await Assert.ThrowsAsync<CliException>(() => TextInput.ReadAsync(new Trickle(saved), limit - 1, "", Stop));
        Assert.Equal("Jörg:\U0001F600", TextInput.FirstLine(new Trickle(saved)));
        Assert.Equal(["Jörg:\U0001F600", "", "上"], (await LinesAsync(saved, false)).Select(Encoding.UTF8.GetString));
        Assert.Equal(Text, TextFileDecoder.DecodePem(saved));
    }

    [Theory]
    [InlineData("FF00C3800A61000A", false, "FF00C380 6100")]
    [InlineData("EFBB", false, "EFBB")]
    [InlineData("FFFE610D0A00", true, "FFFE610D 00")]
    [InlineData("EFBBBF0A", true, "EFBBBF")]
    public async Task Binary_records_stay_exact(string input, bool isBinary, string expected) => Assert.Equal(
        expected.Split(' '), (await LinesAsync(Convert.FromHexString(input), isBinary)).Select(Convert.ToHexString));

    [Theory]
    [InlineData("610A4AF67267", "UTF-8")]
    [InlineData("FFFE61000A0000D86100", "UTF-16")]
    [InlineData("FFFE61000A0062", "UTF-16")]
    public async Task Invalid_text_is_refused_with_its_line(string input, string encoding)
    {
        TextDecodingException refusal = await Assert.ThrowsAsync<TextDecodingException>(
            () => TextInput.ReadAsync(new MemoryStream(Convert.FromHexString(input)), 100, "", Stop));
        Assert.Equal((2, encoding), (refusal.Line, refusal.EncodingName));
    }

    // A terminal has no further byte to give.
    [Fact]
    public void A_short_line_is_passed_on_without_reading_ahead()
    {
        using var input = new Trickle("\nnext"u8.ToArray());
        using var text = new TextFileDecodingStream(input);
        Assert.Equal(('\n', 1), ((char)text.ReadByte(), input.Position));
    }

    private static byte[] Saved(string name, string text) => Encoding.GetEncoding(name).GetBytes("\uFEFF" + text);

    private static async Task<List<byte[]>> LinesAsync(byte[] input, bool isBinary) =>
        await ProduceCommand.ReadLinesAsync(new Trickle(input), isBinary, Stop)
            .SelectMany(static some => some).ToListAsync(Stop);

    private sealed class Trickle(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(byte[] buffer, int offset, int count) => base.Read(buffer, offset, Math.Min(count, 1));
    }
}
