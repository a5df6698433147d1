using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>What a client may send at most.</summary>
/// <param name="BulkBytes">Of one argument.</param>
/// <param name="Arguments">Of one command.</param>
/// <param name="RequestBytes">Of one command as a whole.</param>
internal readonly record struct RespLimits(int BulkBytes, int Arguments, int RequestBytes)
{
    /// <summary>Before a client has told who it is.</summary>
    public static readonly RespLimits Unauthenticated = new(16 * 1024, 10, 1024 * 1024);
}

/// <summary>
/// Reads requests: arrays of bulk strings, or lines of words. A request that has come in part is gone on with where it was left, and nothing is allocated by a length that a
/// client only claims.
/// </summary>
/// <remarks>https://redis.io/docs/reference/protocol-spec</remarks>
internal sealed class RespParser
{
    private const int MostLineBytes = 64 * 1024;
    private const int RedisBulkBytes = 512 * 1024 * 1024; // Redis refuses more too, in words that clients know.

    private int _left; // Arguments of the request that was begun; 0: none was.
    private int _at; // From its beginning.

    /// <summary>The words of the request that was read last. They refer to the buffer.</summary>
    public Arguments Words { get; } = new();

    /// <summary>Why the client is not understood any more, in Redis' words; null as long as it is.</summary>
    public string? Error { get; private set; }

    /// <summary>True if a client of HTTP has come to the wrong port: it gets no answer, so that no page can make a browser send commands.</summary>
    public bool IsHttp { get; private set; }

    /// <summary>So many bytes from the request's beginning on are needed before it pays to look again.</summary>
    public int Needed { get; private set; }

    /// <summary>Reads the next request.</summary>
    /// <param name="bytes">From its beginning on. What was not read yet may have moved since the last call, but not changed.</param>
    /// <param name="limits">What may be sent.</param>
    /// <param name="length">The request's bytes, if it is there.</param>
    /// <returns>True if it is whole; an empty line is one without words. False if more is needed, or at an <see cref="Error"/>.</returns>
    public bool TryRead(ReadOnlyMemory<byte> bytes, in RespLimits limits, out int length)
    {
        length = 0;
        Needed = 0;
        ReadOnlySpan<byte> span = bytes.Span;
        if (span.IsEmpty) { return false; }
        if (_left == 0)
        {
            if (span[0] != (byte)'*') { return TryReadLine(bytes, out length); }
            Words.Clear(bytes);
            _at = 0;
            if (!TryReadCount(span, limits)) { return false; }
            if (_left == 0)
            {
                length = _at;
                return true;
            }
        }
        else { Words.Rebase(bytes); }

        while (_left > 0)
        {
            if (!TryReadBulk(span, limits)) { return false; }
        }

        length = _at;
        return true;
    }

    /// <summary>Drops the reference to the buffer, so that a large one can be collected.</summary>
    public void ForgetBuffer()
    {
        if (_left == 0) { Words.Clear(default); }
        else { Words.Rebase(default); }
    }

    private bool TryReadCount(ReadOnlySpan<byte> span, in RespLimits limits)
    {
        if (!TryReadNumber(span, "too big mbulk count string", out long count, out bool isNumber)) { return false; }
        if (!isNumber || count > int.MaxValue) { return Fail("invalid multibulk length"); }
        if (count > limits.Arguments)
        {
            return Fail(limits == RespLimits.Unauthenticated
                ? "unauthenticated multibulk length"
                : $"invalid multibulk length: the limit is {limits.Arguments} arguments");
        }

        _left = (int)Math.Max(0, count);
        return true;
    }

    private bool TryReadBulk(ReadOnlySpan<byte> span, in RespLimits limits)
    {
        int start = _at;
        if (start >= span.Length) { return false; }
        if (span[start] != (byte)'$') { return Fail($"expected '$', got '{(char)span[start]}'"); }
        if (!TryReadNumber(span, "too big bulk count string", out long size, out bool isNumber)) { return false; }
        if (!isNumber || size < 0 || size > limits.BulkBytes || _at + size > limits.RequestBytes)
        {
            if (isNumber && size is > 0 and <= RedisBulkBytes && limits != RespLimits.Unauthenticated)
            {
                int limit = size > limits.BulkBytes ? limits.BulkBytes : limits.RequestBytes;
                return Fail($"invalid bulk length: the limit is {limit} bytes");
            }

            return Fail(isNumber && size > 0 && limits == RespLimits.Unauthenticated ? "unauthenticated bulk length" : "invalid bulk length");
        }

        int end = _at + (int)size + 2;
        if (end > span.Length)
        {
            _at = start; // The length is read again, which is cheap.
            Needed = end;
            return false;
        }

        Words.Add(_at, (int)size);
        _at = end;
        _left--;
        return true;
    }

    // Reads "*12\r\n" or "$12\r\n" at _at. False: it is not whole.
    private bool TryReadNumber(ReadOnlySpan<byte> span, string tooLong, out long value, out bool isNumber)
    {
        value = 0;
        isNumber = false;
        ReadOnlySpan<byte> rest = span[(_at + 1)..];
        if (rest is [>= (byte)'1' and <= (byte)'9', var second, var third, ..])
        {
            // Most lengths have one or two digits.
            bool hasTwo = char.IsAsciiDigit((char)second) && third == '\r' && rest.Length > 3;
            if (hasTwo || second == '\r')
            {
                value = hasTwo ? ((rest[0] - '0') * 10) + second - '0' : rest[0] - '0';
                _at += hasTwo ? 5 : 4;
                return isNumber = true;
            }
        }

        int end = rest[..Math.Min(rest.Length, MostLineBytes)].IndexOf((byte)'\r');
        if (end < 0 || end + 1 >= rest.Length) { return rest.Length >= MostLineBytes && Fail(tooLong); }
        isNumber = Numbers.TryInteger(rest[..end], out value);
        _at += 1 + end + 2;
        return true;
    }

    private bool TryReadLine(ReadOnlyMemory<byte> bytes, out int length)
    {
        ReadOnlySpan<byte> span = bytes.Span;
        int end = span[..Math.Min(span.Length, MostLineBytes)].IndexOf((byte)'\n');
        length = end + 1;
        if (end < 0) { return span.Length >= MostLineBytes && Fail("too big inline request"); }
        ReadOnlySpan<byte> line = span[..end].TrimEnd((byte)'\r');
        IsHttp = line.StartsWith("POST "u8) || (line.Length > 5 && Ascii.EqualsIgnoreCase(line[..5], "Host:"u8));
        if (IsHttp) { return Fail("this port does not serve HTTP"); }
        return InlineWords.TrySplit(line, Words) || Fail("unbalanced quotes in request");
    }

    private bool Fail(string what)
    {
        Error = "ERR Protocol error: " + what;
        return false;
    }
}
