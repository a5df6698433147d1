namespace Quorate.Doors.Http1;

/// <summary>Why a request cannot be read.</summary>
internal enum HttpFault
{
    /// <summary>It violates the syntax of HTTP/1.1.</summary>
    Malformed,

    /// <summary>Its URL cannot be decoded.</summary>
    BadUrl,

    /// <summary>Its head exceeds a limit.</summary>
    TooLarge,

    /// <summary>The input ends within it.</summary>
    Incomplete,

    /// <summary>It has an unknown transfer coding.</summary>
    Unsupported,

    /// <summary>The memory budget has no room for its head, or its keyspace is over a limit.</summary>
    Busy,
}

/// <summary>A request cannot be read. The connection ends after the error response.</summary>
internal sealed class HttpException(HttpFault fault, string message) : Exception(message)
{
    /// <summary>The reason.</summary>
    public HttpFault Fault => fault;

    /// <summary>Returns the exception for a syntax error.</summary>
    public static HttpException Malformed(string message) => new(HttpFault.Malformed, message);

    /// <summary>Returns the exception for an input that ends too early.</summary>
    public static HttpException Incomplete() => new(HttpFault.Incomplete, "The request ends before it is complete.");
}
