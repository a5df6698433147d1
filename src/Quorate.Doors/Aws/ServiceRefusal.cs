using System.Text;
using System.Text.Json;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;

namespace Quorate.Doors.Aws;

/// <summary>Refuses a request that no handler gets, in the format that the SDKs of its service parse.</summary>
internal static class ServiceRefusal
{
    /// <summary>Returns the error for a service that the port does not serve.</summary>
    public static AwsException NotServed(AwsService service, AwsService[] served) => service switch
    {
        { Kind: not null } => new("WrongEndpoint", $"This port does not serve {service.Title}. {service.Advice}"),

        // This code makes Terraform ask S3 for the tags of a bucket.
        { Name: ServiceChoice.Control } => new("MethodNotAllowed", Lacking(service, served)) { Status = 405 },
        _ => new("UnsupportedService", Lacking(service, served)),
    };

    /// <summary>Sends an error as the whole response.</summary>
    public static ValueTask SendAsync(HttpResponse response, HttpRequest head, AwsService service, AwsException error)
    {
        // The response to a HEAD request has only these headers.
        response.Header("x-amzn-ErrorType", error.Code);
        response.Header("x-amzn-ErrorMessage", error.Message);
        string type = head.Header("content-type") ?? "";
        string? protocol = head.Header("smithy-protocol");
        if (protocol == "rpc-v2-cbor" || type.StartsWith("application/x-amz-cbor", StringComparison.Ordinal))
        {
            const byte MapOfTwo = 0xA2;
            if (protocol is not null) { response.Header("smithy-protocol", protocol); }
            byte[] map = [MapOfTwo, .. new[] { "__type", error.Code, "message", error.Message }.SelectMany(CborText)];
            return response.SendAsync(error.Status, map, protocol is null ? type : "application/cbor");
        }

        string fields = $"<Code>{error.Code}</Code><Message>{XmlText.Escape(error.Message)}</Message>";
        string? xml = service switch
        {
            { IsDefault: true } or { Name: "s3express" or "s3-outposts" or "s3-object-lambda" } =>
                $"<Error>{fields}</Error>",
            { Name: "ec2" } => $"<Response><Errors><Error>{fields}</Error></Errors></Response>",
            _ when service.Name is "route53" or "cloudfront" or ServiceChoice.Control
                || (ServiceChoice.IsForm(head) && head.Header("x-amz-target") is null) =>
                $"<ErrorResponse><Error><Type>Sender</Type>{fields}</Error></ErrorResponse>",
            _ => null,
        };
        string text = xml ?? $$"""{"__type":"{{error.Code}}","message":"{{JsonEncodedText.Encode(error.Message)}}"}""";
        type = xml is not null ? "text/xml"
            : type is "application/x-amz-json-1.0" or "application/x-amz-json-1.1" ? type
            : "application/json";
        return response.SendAsync(error.Status, Encoding.UTF8.GetBytes(text), type);
    }

    private static string Lacking(AwsService service, AwsService[] served) =>
        $"Quorate does not serve the AWS service {service.Title}. "
        + $"It serves {string.Join(", ", served.Select(static one => one.Title))}.";

    // A text string with a length of two bytes (RFC 8949).
    private static byte[] CborText(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        return [0x79, (byte)(bytes.Length >> 8), (byte)bytes.Length, .. bytes];
    }
}
