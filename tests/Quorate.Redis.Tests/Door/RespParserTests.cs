using System.Text;
using Quorate.Core;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

public sealed class RespParserTests
{
    private static readonly RespLimits Limits = new(1024, 100, 4096);

    [Theory]
    [InlineData("*2\r\n$3\r\nGET\r\n$1\r\na\r\n", "GET|a")]
    [InlineData("*1\r\n$0\r\n\r\n", "")]
    [InlineData("GET a\r\n", "GET|a")]
    [InlineData("SET \"a b\\x41\\n\" 'it\\'s'\n", "SET|a bA\n|it's")]
    [InlineData("PING\r\n*1\r\n$4\r\nPING\r\n", "PING PING")]
    [InlineData("\r\n*0\r\n*-1\r\nPING\r\n", "PING")]
    public void Requests_are_read(string bytes, string requests) => Assert.Equal(requests, Parse(Encoding.Latin1.GetBytes(bytes), [], out _));

    [Theory]
    [InlineData("*2\r\nGET\r\n", "ERR Protocol error: expected '$', got 'G'")]
    [InlineData("*x\r\n", "ERR Protocol error: invalid multibulk length")]
    [InlineData("*101\r\n", "ERR Protocol error: invalid multibulk length: the limit is 100 arguments")]
    [InlineData("*1\r\n$-1\r\n", "ERR Protocol error: invalid bulk length")]
    [InlineData("*1\r\n$536870913\r\n", "ERR Protocol error: invalid bulk length")]
    [InlineData("*1\r\n$1025\r\n", "ERR Protocol error: invalid bulk length: the limit is 1024 bytes")]
    [InlineData("SET 'a\r\n", "ERR Protocol error: unbalanced quotes in request")]
    public void What_is_no_request_is_told_in_redis_words(string bytes, string error)
    {
        Parse(Encoding.Latin1.GetBytes(bytes), [], out RespParser parser);
        Assert.Equal(error, parser.Error);
    }

    // Property: however the bytes come, the requests are the same; and random bytes end in an error or in nothing, never in an exception.
    [Fact]
    public void Requests_are_the_same_however_their_bytes_come()
    {
        var prng = new Prng(7);
        for (int run = 0; run < 2000; run++)
        {
            var bytes = new List<byte>();
            for (int i = prng.Below(5); i >= 0; i--)
            {
                int count = 1 + prng.Below(4);
                bytes.AddRange(Encoding.ASCII.GetBytes($"*{count}\r\n"));
                for (int j = 0; j < count; j++)
                {
                    byte[] word = new byte[prng.Below(20)];
                    prng.Fill(word);
                    bytes.AddRange([.. Encoding.ASCII.GetBytes($"${word.Length}\r\n"), .. word, (byte)'\r', (byte)'\n']);
                }
            }

            byte[] all = [.. bytes];
            if (prng.Chance(1, 3)) { all[prng.Below(all.Length)] = (byte)prng.Next(); }
            int[] cuts = [.. Enumerable.Range(0, prng.Below(10)).Select(_ => prng.Below(all.Length)).Order()];
            string whole = Parse(all, [], out RespParser one);
            Assert.Equal(whole, Parse(all, cuts, out RespParser other));
            Assert.Equal(one.Error, other.Error);
        }
    }

    // Feeds the bytes in pieces, as a connection does: what was read is gone, and the buffer is another one each time.
    private static string Parse(byte[] bytes, int[] cuts, out RespParser parser)
    {
        parser = new RespParser();
        var requests = new List<string>();
        int start = 0;
        foreach (int end in cuts.Append(bytes.Length))
        {
            while (parser.Error is null && end - start >= parser.Needed && parser.TryRead(bytes.AsMemory(start..end), Limits, out int length))
            {
                start += length;
                Arguments words = parser.Words;
                if (words.Count > 0) { requests.Add(string.Join('|', Enumerable.Range(0, words.Count).Select(i => Encoding.Latin1.GetString(words[i])))); }
            }
        }

        return string.Join(' ', requests);
    }
}
