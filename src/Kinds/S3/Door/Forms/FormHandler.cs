using System.Text;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Api;
using Quorate.S3.Door.Api.Handlers;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Keys;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Forms;

/// <summary>Serves PostObject by turning the form into a PutObject request of the user who signed its policy.</summary>
internal static class FormHandler
{
    /// <summary>Serves PostObject.</summary>
    public static async ValueTask PostAsync(ApiCall call)
    {
        S3Exchange exchange = call.Exchange;
        exchange.ReleaseView();
        var form = await UploadForm.ReadAsync(exchange.Source, exchange.Header("content-type")).ConfigureAwait(false);
        (form.Fields["key"], form.Fields["bucket"]) = (exchange.Key = KeyOf(form), exchange.Bucket);
        await exchange.RefreshViewAsync().ConfigureAwait(false);
        await exchange.LeaveThread();
        exchange.Session.Authenticator.IdentifyForm(exchange, SignatureOf(form), form["policy"] ?? "");
        if (form["policy"] is { } encoded)
        {
            var policy = FormPolicy.Parse(encoded);
            policy.Check(form.Fields, exchange.Keyspace.Scheduler.ClientTime);
            form.Sizes = policy.Sizes;
        }

        ReplaceHeaders(exchange.Request, form);
        exchange.Source = form;
        IndexReply reply =
            await ObjectWrites.StoreAsync(ApiCall.Begin(exchange, S3Operations.PutObject)).ConfigureAwait(false);
        await AnswerAsync(exchange, form, ObjectHeaders.Quoted(reply.ETag)).ConfigureAwait(false);
    }

    private static string KeyOf(UploadForm form)
    {
        string key = form["key"] ?? "";
        Addressing.CheckKey(key);
        if (form.FileName is { } name)
        {
            Addressing.CheckKey(name);
            key = key.Replace("${filename}", name, StringComparison.Ordinal);
            Addressing.CheckKey(key);
        }

        return key.Length > 0 ? key : throw Missing("key");
    }

    private static RequestSignature? SignatureOf(UploadForm form)
    {
        string[] ofV4 = ["X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Signature"];
        string[] fields = ofV4.Any(Has) && !Has("AWSAccessKeyId") ? ofV4 : ["AWSAccessKeyId", "Signature"];
        if (!fields.Any(Has)) { return Has("policy") ? throw new S3Exception(S3Error.AccessDenied) : null; }
        if (fields.Append("policy").FirstOrDefault(name => !Has(name)) is { } missing) { throw Missing(missing); }
        string value = form[fields[^1].ToLowerInvariant()]!;
        if (form["awsaccesskeyid"] is { } id) { return new(id, null, value, IsPresigned: true); }
        var signature = SignatureV4.Of(
            form["x-amz-credential"], "", value, SignatureV4.ParseTime(form["x-amz-date"]), RequestSignature.Service);
        return signature is not null && form["x-amz-algorithm"] == SignatureV4.Algorithm
            ? new(signature.KeyId, signature, null, IsPresigned: true)
            : throw Invalid("A signed form needs valid fields x-amz-algorithm, x-amz-credential and x-amz-date.");

        bool Has(string name) => form[name.ToLowerInvariant()] is not null;
    }

    // The policy does not cover the request's own headers and parameters, so they must not affect the object.
    private static void ReplaceHeaders(HttpRequest request, UploadForm form)
    {
        request.ContentLength = null;
        request.Parameters.Clear();
        request.Headers.RemoveAll(static one => one.Name is not ("host" or "referer" or "user-agent" or "traceparent"));
        foreach ((string name, string value) in form.Fields)
        {
            if (name == "acl") { request.AddHeader("x-amz-acl", value); }
            else if (name == "tagging") { request.AddHeader("x-amz-tagging", TagHeader(value)); }
            else if (name == "x-amz-checksum-algorithm") { request.AddHeader("x-amz-sdk-checksum-algorithm", value); }
            else if (name.Split('-') is ["x", "amz", ..] or ["content", _] or ["cache", "control"] or ["expires"])
            {
                request.AddHeader(
                    HttpSyntax.IsToken(name) ? name : throw Invalid("A field has no valid name."),
                    name.StartsWith("x-amz-meta-", StringComparison.Ordinal) ? EncodedWords.Literal(value) : value);
            }
        }
    }

    private static string TagHeader(string xml) => string.Join(
        '&',
        TagSets.FromXml(XmlInput.Parse(Encoding.UTF8.GetBytes(xml)), TagSets.MaxOfObject)
            .Select(static tag => $"{PercentEncoding.Encode(tag.Name)}={PercentEncoding.Encode(tag.Value)}"));

    private static ValueTask AnswerAsync(S3Exchange exchange, UploadForm form, string etag)
    {
        (HttpResponse response, string key) = (exchange.Response, PercentEncoding.Encode(exchange.Key));
        if (Uri.TryCreate(form["success_action_redirect"] ?? form["redirect"], UriKind.Absolute, out Uri? next)
            && next.Scheme is "http" or "https")
        {
            response.Header(
                "Location",
                $"{next.GetLeftPart(UriPartial.Query)}{(next.Query.Length > 0 ? '&' : '?')}bucket={exchange.Bucket}"
                + $"&key={key}&etag={PercentEncoding.Encode(etag)}{next.Fragment}");
            return response.SendAsync(303);
        }

        string location = $"{(exchange.IsTls ? "https" : "http")}://{exchange.Header("host")}"
            + $"{exchange.Request.RawPath.TrimEnd('/')}/{key}";
        response.Header("Location", location);
        string? status = form["success_action_status"];
        if (status != "201") { return response.SendAsync(status == "200" ? 200 : 204); }
        XmlOutput document = new XmlOutput("PostResponse", hasNamespace: false)
            .Add("Location", location).Add("Bucket", exchange.Bucket).Add("Key", exchange.Key).Add("ETag", etag);
        return response.SendAsync(201, document.Finish(), "application/xml");
    }

    private static S3Exception Missing(string field) => Invalid(
        $"Bucket POST must contain a field named '{field}'.  If it is specified, please check the order of the fields.")
        .WithArgument(field, "");

    private static S3Exception Invalid(string message) => new(S3Error.InvalidArgument, message);
}
