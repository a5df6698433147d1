using System.Collections.Immutable;
using Quorate.Doors.Audit;
using Quorate.Doors.Http1;
using Quorate.Kafka.Machine.Registry;

namespace Quorate.Kafka.Door.Registry;

/// <summary>A call of Confluent's API.</summary>
/// <param name="Name">Its name in metrics and in the audit log.</param>
/// <param name="Route">Its method and path. A name in braces is a parameter.</param>
/// <param name="Serve">Writes the response.</param>
/// <param name="Audit">When the audit log records it.</param>
internal sealed record RegistryApi(
    string Name, string Route, Func<RegistryCall, ValueTask> Serve, AuditClass Audit = AuditClass.Read)
{
    private const string Subject = "/subjects/{subject}";
    private const string Version = Subject + "/versions/{version}";

    private readonly string[] _parts = Route.Split(['/', ' '], StringSplitOptions.RemoveEmptyEntries);

    /// <summary>All calls.</summary>
    public static ImmutableArray<RegistryApi> All { get; } =
    [
        new("RegisterSchema", $"POST {Subject}/versions", SchemaChecks.RegisterAsync, AuditClass.Write),
        new("LookUpSchema", $"POST {Subject}", SchemaChecks.LookUpAsync),
        new("CheckSchema", $"POST /compatibility{Subject}/versions", SchemaChecks.CheckAsync),
        new("CheckSchema", $"POST /compatibility{Version}", SchemaChecks.CheckAsync),
        new("GetSchema", "GET /schemas/ids/{id}", SchemaReads.ByIdAsync),
        new("GetSchema", "GET /schemas/ids/{id}/schema", SchemaReads.ByIdAsync),
        new("GetSchema", "GET /schemas/guids/{guid}", SchemaReads.ByIdAsync),
        new("GetSchema", $"GET {Version}", SchemaReads.ByVersionAsync),
        new("GetSchema", $"GET {Version}/schema", SchemaReads.ByVersionAsync),
        new("ListSchemas", "GET /schemas", SchemaLists.SchemasAsync),
        new("ListSchemas", "GET /subjects", SchemaLists.SubjectsAsync),
        new("ListSchemas", $"GET {Subject}/versions", SchemaLists.VersionsAsync),
        new("ListSchemas", $"GET {Version}/referencedby", SchemaLists.ReferrersAsync),
        new("ListSchemas", "GET /schemas/ids/{id}/subjects", SchemaLists.SubjectsOfIdAsync),
        new("ListSchemas", "GET /schemas/ids/{id}/versions", SchemaLists.VersionsOfIdAsync),
        new("DeleteSchemas", $"DELETE {Subject}", SubjectAdmin.DeleteAsync, AuditClass.Admin),
        new("DeleteSchemas", $"DELETE {Version}", SubjectAdmin.DeleteAsync, AuditClass.Admin),
        new("DescribeRegistry", "GET /", static call => call.Reply("{}"), AuditClass.Session),
        new("DescribeRegistry", "GET /contexts", static call => call.Reply("[\".\"]"), AuditClass.Session),
        new("DescribeRegistry", "GET /schemas/types", SchemaLists.TypesAsync, AuditClass.Session),
        new("DescribeRegistry", "GET /v1/metadata/id", RegistryMetadata.IdAsync, AuditClass.Session),
        new("DescribeRegistry", "GET /v1/metadata/version", RegistryMetadata.VersionAsync, AuditClass.Session),
        .. Settings("/config", isMode: false), .. Settings("/config/{subject}", isMode: false),
        .. Settings("/mode", isMode: true), .. Settings("/mode/{subject}", isMode: true),
    ];

    /// <summary>True if the response is the schema's text alone.</summary>
    public bool IsTextOnly => _parts[^1] == "schema";

    /// <summary>Returns the call of a request, and the parameters in its path.</summary>
    public static (RegistryApi Api, Dictionary<string, string> Parameters) Find(HttpRequest head)
    {
        // A subject may contain an encoded slash. An empty subject must not select another call.
        string path = head.RawPath.Trim('/');
        string[] parts = [head.Method, .. path.Length == 0 ? [] : path.Split('/').Select(PercentEncoding.Decode)];
        RegistryApi[] ofPath = [.. All.Where(api => api._parts.Length == parts.Length
            && api._parts.Zip(parts).Skip(1).All(static pair => pair.First[0] == '{' || pair.First == pair.Second))];
        RegistryApi found = Array.Find(ofPath, api => api._parts[0] == head.Method) ?? throw new RegistryException(
            ofPath.Length == 0 ? RegistryError.NotFound : RegistryError.WrongMethod,
            $"Quorate's schema registry does not serve {head.Method} {head.RawPath}.");
        return (found, found._parts.Zip(parts).Where(static pair => pair.First[0] == '{')
            .ToDictionary(static pair => pair.First[1..^1], static pair => pair.Second));
    }

    private static RegistryApi[] Settings(string path, bool isMode) =>
    [
        new("DescribeRegistry", $"GET {path}", call => SubjectAdmin.Describe(call, isMode), AuditClass.Session),
        new("ConfigureRegistry", $"PUT {path}", call => SubjectAdmin.SetAsync(call, isMode), AuditClass.Admin),
        new("ConfigureRegistry", $"DELETE {path}", call => SubjectAdmin.UnsetAsync(call, isMode), AuditClass.Admin),
    ];
}
