using System.Security;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Http1;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;

namespace Quorate.S3.Door;

/// <summary>Turns failures into the protocol's error responses.</summary>
internal static class ErrorResponse
{
    /// <summary>The value of <c>x-amz-id-2</c> and HostId, which clients expect but do not interpret.</summary>
    public const string HostId = "UXVvcmF0ZQ==";

    private const string ContentType = "application/xml";
    private const int MaxReasonLength = 1024;

    /// <summary>Returns the client's error, or null for a bug and for a connection that has ended.</summary>
    public static S3Exception? Translate(Exception failure) => failure switch
    {
        S3Exception own => own,
        BodyStoreException store => S3Exception.Of(
            store.Outcome == RequestOutcome.Unknown ? RequestOutcome.NoLeader : store.Outcome, store.Message),
        CorruptFileException => new(S3Error.ServiceUnavailable, "This member is repairing a damaged file. Try again."),
        HttpException { Fault: HttpFault.Busy } => S3Exception.Of(RequestOutcome.TooBusy, failure.Message),
        HttpException http => new(ErrorOf(http.Fault), http.Message),
        _ => null,
    };

    /// <summary>Sends an error in place of what the handler has prepared.</summary>
    public static ValueTask SendAsync(S3Exchange exchange, S3Exception failure)
    {
        exchange.Response.Clear();
        foreach ((string name, string value) in failure.Headers) { exchange.Response.Header(name, value); }
        failure = Addressing.Explain(exchange, failure);
        if (failure is { Wording: { } wording, Message: var reason } && wording != reason)
        {
            exchange.Response.Header("x-quorate-reason", reason.AsSpan(0, Math.Min(reason.Length, MaxReasonLength)));
        }

        if (failure.Error.Subject == ErrorSubject.Marker) { exchange.Response.Header("Allow", "DELETE"); }
        foreach ((string name, string? value) in SubjectOf(exchange, failure.Error.Subject))
        {
            if (value is not null && !failure.Details.Exists(one => one.Name == name)) { failure.With(name, value); }
        }

        string document = Document(failure.With("RequestId", exchange.Id).With("HostId", HostId));
        return exchange.Response.SendAsync(failure.Error.Status, Encoding.UTF8.GetBytes(document), ContentType);
    }

    /// <summary>Returns a whole 503 response, for a connection that the door does not get to serve.</summary>
    public static byte[] Unavailable(S3Error error)
    {
        string document = Document(new S3Exception(error));
        return Encoding.ASCII.GetBytes(
            $"HTTP/1.1 503 Service Unavailable\r\nContent-Type: {ContentType}\r\nContent-Length: {document.Length}\r\n"
            + $"Retry-After: 1\r\nConnection: close\r\n\r\n{document}");
    }

    private static (string Name, string? Value)[] SubjectOf(S3Exchange exchange, ErrorSubject subject) => subject switch
    {
        ErrorSubject.Bucket => [("BucketName", exchange.Bucket)],
        ErrorSubject.Key => [("Key", exchange.Key)],
        ErrorSubject.Version => [("Key", exchange.Key), ("VersionId", exchange.Query("versionId"))],
        ErrorSubject.Upload => [("UploadId", exchange.Query("uploadId"))],
        ErrorSubject.Marker => [("Method", exchange.Method), ("ResourceType", "DeleteMarker")],
        _ => [],
    };

    private static S3Error ErrorOf(HttpFault fault) => fault switch
    {
        HttpFault.BadUrl => S3Error.InvalidURI,
        HttpFault.TooLarge => S3Error.RequestHeaderSectionTooLarge,
        HttpFault.Incomplete => S3Error.IncompleteBody,
        HttpFault.Unsupported => S3Error.NotImplemented,
        _ => S3Error.BadRequest,
    };

    // Unlike other responses, an error has no namespace. It replaces the characters that XML parsers refuse.
    private static string Document(S3Exception failure)
    {
        var text = new StringBuilder("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Error>");
        (string, string)[] elements =
            [("Code", failure.Error.Code), ("Message", failure.Wording ?? failure.Message), .. failure.Details];
        foreach ((string name, string value) in elements)
        {
            text.Append('<').Append(name).Append('>');
            foreach (char next in SecurityElement.Escape(value))
            {
                text.Append(next is (< ' ' and not '\n') or > '\uFFFD' ? '\uFFFD' : next);
            }

            text.Append("</").Append(name).Append('>');
        }

        return text.Append("</Error>").ToString();
    }
}
