using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Doors;
using Quorate.Doors.Kinds;
using Quorate.Lab.Processes;
using Quorate.Seeding;

namespace Quorate.Dev;

/// <summary>The environment that leads a test suite to <c>dev</c>, and away from the user's real accounts.</summary>
internal sealed class SuiteVariables
{
    private readonly SortedDictionary<string, string> _values = new(StringComparer.Ordinal);

    /// <summary>Describes a cluster. Clients that take only one address get that of the first member.</summary>
    public SuiteVariables(NodePorts[] members, DevAddresses addresses, string? seededRegion)
    {
        NodePorts first = members[0];
        Set(string.Join(',', members.Select(one => UrlOf(one.Client))), "QUORATE_ENDPOINTS", "ETCDCTL_ENDPOINTS");
        foreach ((DoorKind kind, int port) in DoorTable.Kinds.All.Zip(first.Kinds))
        {
            foreach ((string name, string value) in kind.VariablesOf(addresses.Advertised(port))) { Set(value, name); }
        }

        Set(UrlOf(first.Registry), "SCHEMA_REGISTRY_URL");
        Set(UrlOf(first.Aws), "AWS_ENDPOINT_URL");
        Set("test", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY");
        Set(OwnRegion ?? seededRegion ?? SeedFile.DefaultRegion, "AWS_REGION", "AWS_DEFAULT_REGION");
        Set(Platform.IsWindows ? "NUL" : "/dev/null", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE");
        Set("true", "AWS_EC2_METADATA_DISABLED");

        // Most HTTP clients would send even local requests to a proxy.
        if (Own("http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY") is not null
            && Own("no_proxy", "NO_PROXY") is not "*" and var direct)
        {
            Set($"{direct},{new Uri(UrlOf(first.Aws)).IdnHost}".TrimStart(','), "no_proxy", "NO_PROXY");
        }

        string UrlOf(int port) => $"http://{addresses.Advertised(port)}";

        void Set(string value, params string[] names) => Array.ForEach(names, name => _values[name] = value);
    }

    /// <summary>The AWS region that the user's environment names, or null.</summary>
    public static string? OwnRegion => Own("AWS_REGION", "AWS_DEFAULT_REGION");

    /// <summary>Changes the environment of a process.</summary>
    public void ApplyTo(IDictionary<string, string?> environment)
    {
        foreach (string name in environment.Keys.Where(LeadsElsewhere).ToList()) { environment.Remove(name); }
        foreach ((string name, string value) in _values) { environment[name] = value; }
    }

    /// <summary>Returns one line with a JSON object.</summary>
    public string ToJson() =>
        new JsonObject(_values.Select(static one => KeyValuePair.Create(one.Key, (JsonNode?)one.Value))).ToJsonString();

    /// <summary>Returns one line of commands for a POSIX shell that has this process's environment.</summary>
    public string ToShell()
    {
        IEnumerable<string> removed = SettingOptions.EnvironmentNow().Keys.Where(LeadsElsewhere)
            .Where(static name => name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter == '_'));
        return string.Concat(removed.Select(static name => $"unset {name}; "))
            + $"export {string.Join(' ', _values.Select(static one => $"{one.Key}={Quoted(one.Value)}"))}";

        static string Quoted(string value) => $"'{value.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    private static string? Own(params string[] names) => names.Select(Environment.GetEnvironmentVariable)
        .FirstOrDefault(static value => !string.IsNullOrEmpty(value));

    // An application's own variables, such as AWS_BUCKET, stay.
    private static bool LeadsElsewhere(string name) =>
        name.ToUpperInvariant().Split('_') is ["AWS" or "AMAZON" or "QUORATE" or "ETCDCTL", .. var words]
        && words.Any(static word => word is "KEY" or "SECRET" or "TOKEN" or "CREDENTIAL" or "CREDENTIALS" or "PROFILE"
            or "ROLE" or "ENDPOINT" or "ENDPOINTS" or "USER" or "PASSWORD" or "KEYSPACE" or "CACERT" or "CERT"
            or "INSECURE" or "DISCOVERY");
}
