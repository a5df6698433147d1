using System.Text;
using System.Text.Unicode;

namespace Quorate.Doors.Http1;

/// <summary>Reads the head of a request. It refuses whatever a proxy could frame differently (RFC 9112).</summary>
internal static class HttpParser
{
    /// <summary>The maximum size of the request line and the headers together.</summary>
    public const int MaxHeadBytes = 32 * 1024;

    private const int MaxFields = 256;

    /// <summary>Fills a request. After an exception it holds what was read until then.</summary>
    /// <exception cref="HttpException">The head is not valid.</exception>
    public static async ValueTask ReadAsync(ByteSource input, HttpRequest request)
    {
        int room = MaxHeadBytes;
        ReadOnlyMemory<byte> arrived = await input.PeekAsync().ConfigureAwait(false); // Usually the whole head.
        for (int lines = 0; lines < MaxFields; lines++)
        {
            ReadOnlyMemory<byte> line = arrived[..(arrived.Span.IndexOf((byte)'\n') + 1)];
            if (line.IsEmpty || line.Length > room)
            {
                (line, arrived) = (await input.ReadLineAsync(room).ConfigureAwait(false), default);
            }
            else
            {
                input.Consume(line.Length);
                arrived = arrived[line.Length..];
            }

            room -= line.Length;
            ReadOnlySpan<byte> content = HttpSyntax.Content(line.Span);
            if (request.Method.Length == 0)
            {
                if (!content.IsEmpty) { ReadRequestLine(content, request); }
            }
            else if (content.IsEmpty)
            {
                ReadFraming(request);
                return;
            }
            else
            {
                (string name, string value) = HttpSyntax.Field(content);
                request.AddHeader(name, value);
            }
        }

        throw new HttpException(HttpFault.TooLarge, "The request has too many headers.");
    }

    private static void ReadRequestLine(ReadOnlySpan<byte> line, HttpRequest request)
    {
        request.IsOldVersion = line.EndsWith(" HTTP/1.0"u8);
        bool isValid = (request.IsOldVersion || line.EndsWith(" HTTP/1.1"u8))
            && line.Count((byte)' ') == 2 && !line.Contains((byte)'\t') && Utf8.IsValid(line);
        int space = line.IndexOf((byte)' ');
        request.Method = isValid ? Encoding.UTF8.GetString(line[..space]) : "";
        if (!HttpSyntax.IsToken(request.Method)) { throw HttpException.Malformed("The request line is not HTTP/1.1."); }

        ReadOnlySpan<byte> target = line[(space + 1)..line.LastIndexOf((byte)' ')];
        int mark = target.IndexOf((byte)'?');
        ReadOnlySpan<byte> path = mark < 0 ? target : target[..mark];
        if (path.StartsWith("http://"u8) || path.StartsWith("https://"u8))
        {
            // A client that takes this server for a proxy repeats the authority in the Host header.
            path = path[(path.IndexOf((byte)'/') + 2)..];
            path = path.IndexOf((byte)'/') is >= 0 and var slash ? path[slash..] : "/"u8;
        }

        if (path is not [(byte)'/', ..]) { throw HttpException.Malformed("The path does not begin with a slash."); }
        request.RawPath = Encoding.UTF8.GetString(path);
        request.Path = PercentEncoding.Decode(request.RawPath);
        if (mark >= 0) { ReadQuery(target[(mark + 1)..], request); }
    }

    private static void ReadQuery(ReadOnlySpan<byte> query, HttpRequest request)
    {
        if (query.Count((byte)'&') >= MaxFields)
        {
            throw new HttpException(HttpFault.TooLarge, "The URL has too many parameters.");
        }

        foreach (Range range in query.Split((byte)'&'))
        {
            ReadOnlySpan<byte> pair = query[range];
            if (pair.IsEmpty) { continue; }
            int sign = pair.IndexOf((byte)'=');
            request.Parameters.Add(sign < 0 ? (Decode(pair), "") : (Decode(pair[..sign]), Decode(pair[(sign + 1)..])));
        }

        static string Decode(ReadOnlySpan<byte> text) =>
            PercentEncoding.Decode(Encoding.UTF8.GetString(text).Replace('+', ' '));
    }

    private static void ReadFraming(HttpRequest request)
    {
        if (request.Header("host")?.Contains(',') ?? !request.IsOldVersion)
        {
            throw HttpException.Malformed("The request needs exactly one Host header.");
        }

        string? length = request.Header("content-length");
        if (request.Header("transfer-encoding") is not { } coding)
        {
            request.ContentLength = HttpSyntax.Number(length ?? "0")
                ?? throw HttpException.Malformed("The Content-Length header is not one number.");
        }
        else if (length is not null || request.IsOldVersion)
        {
            throw HttpException.Malformed("Transfer-Encoding is not allowed with Content-Length or HTTP/1.0.");
        }
        else if (coding.Equals("chunked", StringComparison.OrdinalIgnoreCase)) { request.ContentLength = null; }
        else { throw new HttpException(HttpFault.Unsupported, "The only supported transfer coding is chunked."); }
    }
}
