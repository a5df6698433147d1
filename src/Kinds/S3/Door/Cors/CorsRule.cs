using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Xml;

namespace Quorate.S3.Door.Cors;

/// <summary>One rule of a bucket's CORS configuration. Origins and headers may have one wildcard each.</summary>
/// <param name="Id">Its optional name.</param>
/// <param name="Origins">The origins that it allows.</param>
/// <param name="Methods">The methods that it allows.</param>
/// <param name="Headers">The request headers that it allows.</param>
/// <param name="Exposed">The response headers that scripts may read.</param>
/// <param name="MaxAge">The seconds for which a browser may cache the result of a preflight request.</param>
internal sealed record CorsRule(
    string? Id, string[] Origins, string[] Methods, string[] Headers, string[] Exposed, long? MaxAge)
{
    /// <summary>The root element of a configuration.</summary>
    public const string Root = "CORSConfiguration";

    private const int MaxRules = 100;

    /// <summary>Reads a configuration.</summary>
    /// <exception cref="S3Exception">It is not valid.</exception>
    public static CorsRule[] ReadAll(XmlInput document) => document.Children.Count is > 0 and <= MaxRules
        ? [.. document.Children.Select(Read)]
        : throw XmlInput.Malformed($"A CORS configuration has 1 to {MaxRules} rules.");

    /// <summary>Writes a configuration.</summary>
    public static XmlOutput WriteAll(CorsRule[] rules)
    {
        var xml = new XmlOutput(Root);
        foreach (CorsRule rule in rules)
        {
            xml.Open("CORSRule").Add("ID", rule.Id);
            foreach (string origin in rule.Origins) { xml.Add("AllowedOrigin", origin); }
            foreach (string method in rule.Methods) { xml.Add("AllowedMethod", method); }
            foreach (string header in rule.Headers) { xml.Add("AllowedHeader", header); }
            foreach (string header in rule.Exposed) { xml.Add("ExposeHeader", header); }
            if (rule.MaxAge is { } seconds) { xml.Add("MaxAgeSeconds", seconds); }
            xml.Close();
        }

        return xml;
    }

    /// <summary>True if the rule allows a request.</summary>
    public bool Allows(string origin, string method, string[] headers) =>
        Methods.Contains(method) && AnyMatches(Origins, origin) && headers.All(header => AnyMatches(Headers, header));

    private static bool AnyMatches(string[] patterns, string text) => patterns.Any(pattern =>
        pattern.IndexOf('*') is >= 0 and var star
            ? text.AsSpan().StartsWith(pattern.AsSpan(0, star), StringComparison.OrdinalIgnoreCase)
                && text.AsSpan(star).EndsWith(pattern.AsSpan(star + 1), StringComparison.OrdinalIgnoreCase)
            : text.Equals(pattern, StringComparison.OrdinalIgnoreCase));

    private static CorsRule Read(XmlInput element)
    {
        var rule = new CorsRule(
            element.Value("ID"), Texts("AllowedOrigin"), Texts("AllowedMethod"), Texts("AllowedHeader"),
            Texts("ExposeHeader"), element.Number("MaxAgeSeconds"));
        if (element.Name != "CORSRule" || rule.Origins.Length == 0 || rule.Methods.Length == 0 || rule.MaxAge < 0)
        {
            throw XmlInput.Malformed("A CORSRule needs an origin and a method, and its age cannot be negative.");
        }

        string? problem =
            rule.Methods.Except(["GET", "HEAD", "PUT", "POST", "DELETE"]).FirstOrDefault() is { } method
                ? $"Found unsupported HTTP method in CORS config. Unsupported method is {method}"
            : rule.Origins.Concat(rule.Headers).Any(static pattern => pattern.AsSpan().Count('*') > 1)
                ? "An AllowedOrigin or AllowedHeader can have only one wildcard."
            : rule.Exposed.Any(static name => !HttpSyntax.IsToken(name)) ? "An ExposeHeader must be a header name."
            : null;
        return problem is null ? rule : throw new S3Exception(S3Error.InvalidRequest, problem);

        string[] Texts(string name) => [.. element.All(name).Select(static child => child.Text.Trim())];
    }
}
