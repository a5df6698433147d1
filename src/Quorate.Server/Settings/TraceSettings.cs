using Quorate.Doors.Host;
using Quorate.Doors.Traces;

namespace Quorate.Settings;

/// <summary>Which requests are traced, and where traces go.</summary>
internal sealed record TraceSettings
{
    /// <summary>The address that stands for none: the dashboard alone shows traces.</summary>
    public const string Nowhere = "none";

    private static readonly AddressForm Grpc = new(new UrlScheme("grpc", "grpcs", 4317));

    /// <summary>Whether any is.</summary>
    public bool IsOn { get; init; }

    /// <summary>Of the collector.</summary>
    public string Address { get; init; } = "localhost:4317"; // etcd's default, OTLP/gRPC's port.

    /// <summary>What traces say the service is.</summary>
    public string Service { get; init; } = "quorate";

    /// <summary>What they say this member is; empty: its name.</summary>
    public string Instance { get; init; } = "";

    /// <summary>Of the requests whose clients trace nothing, how many begin a trace.</summary>
    public int SamplesPerMillion { get; init; } // As in etcd.

    /// <summary>Sent to the collector along with traces, as <c>name=value</c> by commas; for services that have users.</summary>
    public string Headers { get; init; } = "";

    /// <summary>Where traces go; null: nowhere, or the address is none.</summary>
    public OtlpTarget? Target => TryParse(Address, out OtlpTarget? target) ? target! with { Headers = [.. HeadersOf(Headers)] } : null;

    /// <summary>What is wrong, in the operator's words.</summary>
    public static IEnumerable<string> Problems(ServerSettings settings)
    {
        TraceSettings traces = settings.Traces;
        if (traces.Address != Nowhere && !TryParse(traces.Address, out _))
        {
            string name = settings.Written(SettingKeys.TraceAddress);
            yield return AddressText.SecretProblem(name, traces.Address)
                ?? $"{name} is '{traces.Address}', which is not the address of a collector. Use HOST:PORT for "
                + $"OTLP/gRPC, a URL such as http://localhost:4318 for OTLP/HTTP, or {Nowhere}.";
        }
    }

    // host:port and grpc://host:port are OTLP/gRPC, grpcs:// too, over TLS; a URL of HTTP without a path gets the usual one.
    private static bool TryParse(string address, out OtlpTarget? target)
    {
        target = null;
        if (address != Nowhere && AddressText.TryParse("", address, Grpc, out ServerUrl? grpc, out _))
        {
            // A URL needs its port, because OpenTelemetry reads one without a port as port 80 or 443.
            if (address.Contains("://", StringComparison.Ordinal) && address.Count(':') == 1) { return false; }
            target = new(new UriBuilder(grpc.IsTls ? "https" : "http", grpc.Host, grpc.Port).Uri, IsGrpc: true, []);
        }
        else if (Uri.TryCreate(address, UriKind.Absolute, out Uri? url)
            && url is { Scheme: "http" or "https", Host.Length: > 0, UserInfo: "" })
        {
            target = new(url.AbsolutePath == "/" ? new Uri(url, "v1/traces") : url, IsGrpc: false, []);
        }

        return target is not null;
    }

    private static IEnumerable<KeyValuePair<string, string>> HeadersOf(string text) =>
        text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(static pair => pair.Split('=', 2, StringSplitOptions.TrimEntries)).Where(static pair => pair.Length == 2)
            .Select(static pair => KeyValuePair.Create(pair[0], Uri.UnescapeDataString(pair[1])));
}

/// <summary>
/// OpenTelemetry's own variables, which programs of all kinds understand: an endpoint turns tracing on. They count where no setting of ours, or of etcd's, says otherwise.
/// </summary>
internal static class OtelVariables
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
    private const string TracesEndpoint = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";

    /// <summary>The settings that they stand for.</summary>
    public static List<RawSetting> Read(IReadOnlyDictionary<string, string> environment)
    {
        string Value(string name) => environment.GetValueOrDefault(name, "").Trim();
        string OfTraces(string name) => Value($"OTEL_EXPORTER_OTLP_TRACES_{name}") is { Length: > 0 } own ? own : Value($"OTEL_EXPORTER_OTLP_{name}");
        string variable = Value(TracesEndpoint).Length > 0 ? TracesEndpoint : Endpoint;
        string address = Value(variable);
        if (address.Length == 0 || Value("OTEL_SDK_DISABLED").Equals("true", StringComparison.OrdinalIgnoreCase)) { return []; }

        // Of all signals' endpoint the path is the beginning, of that of traces the whole; gRPC has none.
        if (OfTraces("PROTOCOL") == "grpc") { address = address.Replace("https://", "grpcs://", StringComparison.Ordinal).Replace("http://", "grpc://", StringComparison.Ordinal).TrimEnd('/'); }
        else if (variable == Endpoint) { address = address.TrimEnd('/') + "/v1/traces"; }

        var found = new List<RawSetting> { new(SettingKeys.EnableTraces, "true", variable), new(SettingKeys.TraceAddress, address, variable) };
        if (Value("OTEL_SERVICE_NAME") is { Length: > 0 } service) { found.Add(new(SettingKeys.TraceServiceName, service, "OTEL_SERVICE_NAME")); }
        if (OfTraces("HEADERS") is { Length: > 0 } headers) { found.Add(new(SettingKeys.TraceHeaders, headers, "OTEL_EXPORTER_OTLP_HEADERS")); }
        return found;
    }
}
