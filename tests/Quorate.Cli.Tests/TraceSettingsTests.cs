using Quorate.Doors.Traces;
using Quorate.Host;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

public sealed class TraceSettingsTests
{
    // Goal: etcd's form of the address, OpenTelemetry's, and none.
    [Theory]
    [InlineData("localhost:4317", "http://localhost:4317/", true)]
    [InlineData("collector", "http://collector:4317/", true)]
    [InlineData("grpcs://collector:443", "https://collector/", true)]
    [InlineData("[::1]:4317", "http://[::1]:4317/", true)]
    [InlineData("http://collector:4318", "http://collector:4318/v1/traces", false)]
    [InlineData("https://collector/api/otlp/v1/traces", "https://collector/api/otlp/v1/traces", false)]
    [InlineData("none", null, false)]
    public void A_collector_is_named_in_several_ways(string address, string? url, bool isGrpc)
    {
        var settings = new ServerSettings { Traces = new() { Address = address } };
        Assert.Empty(TraceSettings.Problems(settings));
        Assert.Equal((url, isGrpc), (settings.Traces.Target?.Url.AbsoluteUri, settings.Traces.Target?.IsGrpc ?? false));
    }

    [Theory]
    [InlineData("grpcs://collector")]
    [InlineData("ftp://collector:21")]
    [InlineData("grpc://collector:4317/v1")]
    [InlineData("")]
    public void Other_addresses_are_refused(string address) =>
        Assert.Contains("--distributed-tracing-address is '", Assert.Single(TraceSettings.Problems(new ServerSettings { Traces = new() { Address = address } })), StringComparison.Ordinal);

    [Theory]
    [InlineData("-1")]
    [InlineData("1000001")]
    public void A_rate_is_of_a_million(string rate)
    {
        var problems = new List<string>();
        RawSetting given = new(SettingKeys.TraceSamplingRate, rate, "--distributed-tracing-sampling-rate");
        SettingsBuilder.Build(SettingsDefaults.Start, problems, [given]);
        Assert.Single(problems);
    }

    // Goal: who sets up OpenTelemetry for all programs of a machine has set up this one.
    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318", "http://c:4318/v1/traces")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=https://c/otlp/", "https://c/otlp/v1/traces")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4317 OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "grpc http://c:4317/")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318 OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://d:4318/mine", "http://d:4318/mine")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318 OTEL_SDK_DISABLED=true", null)]
    [InlineData("OTEL_SERVICE_NAME=shop", null)]
    public void Variables_of_OpenTelemetry_turn_it_on(string variables, string? url)
    {
        TraceSettings traces = Build(SettingsDefaults.Start, variables).Traces;
        OtlpTarget? target = traces.IsOn ? traces.Target : null;
        Assert.Equal(url, target is null ? null : (target.IsGrpc ? "grpc " : "") + target.Url.AbsoluteUri);
    }

    [Fact]
    public void Settings_win_over_variables_of_OpenTelemetry()
    {
        const string Variables = "OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318 OTEL_SERVICE_NAME=shop OTEL_EXPORTER_OTLP_HEADERS=api-key=a%20b,x=y=z";
        Assert.False(Build(SettingsDefaults.Start, Variables, new RawSetting(SettingKeys.EnableTraces, "false", "--enable-distributed-tracing")).Traces.IsOn);

        TraceSettings traces = Build(SettingsDefaults.Start, Variables, new RawSetting(SettingKeys.TraceServiceName, "db", "--distributed-tracing-service-name")).Traces;
        Assert.Equal(("db", "default"), (traces.Service, traces.Instance));
        Assert.Equal([new("api-key", "a b"), new("x", "y=z")], traces.Target!.Headers);
    }

    // Goal: a command line that has traced etcd traces this server.
    [Theory]
    [InlineData("")]
    [InlineData("experimental-")]
    public void Flags_of_etcd_mean_the_same(string prefix)
    {
        EtcdFlagsResult flags = EtcdFlags.Parse(
            [$"--{prefix}enable-distributed-tracing", $"--{prefix}distributed-tracing-address=c:4317", $"--{prefix}distributed-tracing-instance-id", "a1", $"--{prefix}distributed-tracing-sampling-rate=100"],
            new Dictionary<string, string>());
        Assert.Empty(flags.Problems.Concat(flags.Warnings));
        var problems = new List<string>();
        TraceSettings traces = SettingsBuilder.Build(SettingsDefaults.Etcd, problems, flags.Settings).Traces;
        Assert.Empty(problems);
        Assert.Equal(new TraceSettings { IsOn = true, Address = "c:4317", Service = "etcd", Instance = "a1", SamplesPerMillion = 100 }, traces);
    }

    private static ServerSettings Build(SettingsDefaults defaults, string variables, params RawSetting[] given)
    {
        var problems = new List<string>();
        Dictionary<string, string> environment = variables.Split(' ').Select(static one => one.Split('=', 2)).ToDictionary(static one => one[0], static one => one[1]);
        ServerSettings settings = SettingsBuilder.Build(defaults, problems, given, OtelVariables.Read(environment));
        Assert.Empty(problems);
        return settings;
    }
}
