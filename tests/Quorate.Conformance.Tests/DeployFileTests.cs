using System.Text;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Quorate.Settings;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The files of deploy/ mean to their tools what they are meant to.</summary>
public sealed class DeployFileTests
{
    // Compose reads "a:/data" as a path on a Windows drive, on every system.
    [Fact]
    public void Each_member_of_the_compose_file_has_a_named_volume() => Assert.Equal(
        ["volume data-a", "volume data-b", "volume data-c"],
        Compose().SelectMany(static one => one.Value!["volumes"]!.AsArray())
            .Where(static one => $"{one!["target"]}" == "/data")
            .Select(static one => $"{one!["type"]} {one["source"]}"));

    [Fact]
    public void Compose_accepts_its_file_and_publishes_ports_only_on_loopback() => Assert.Equal(
        Enumerable.Repeat("127.0.0.1", 3 * 7),
        Compose().SelectMany(static one => one.Value!["ports"]?.AsArray() ?? [])
            .Select(static port => $"{port!["host_ip"]}"));

    [Fact]
    public void The_workflow_passes_the_linter()
    {
        string file = Path.Combine(Sources.Directory, ".github", "workflows", "ci.yml");
        Assert.Equal("", Tool.Run(Tool.Find("actionlint"), [file]).Succeeded());
    }

    // ChartPodTests and the part "kubernetes" of .ci/soak run the chart. These tests only render it.
    [Theory]
    [InlineData("replicas=3")]
    [InlineData("secure=true,amqpPort=5671,awsPort=4566,registryPort=8081")]
    [InlineData("join=true,joinSecret=login")] // Values of chart 0.1.0.
    [InlineData("replicas=1,redisPort=0,kafkaPort=19092,s3Port=9000,dashboardPort=0,storage.className=fast")]
    [InlineData("replicas=1,dynamodbPort=8000,amqpPort=5672")]
    [InlineData("replicas=5,rootSecret=root,environmentSecrets={s3},environment.QUORATE_DATA_DIR=/data/other")]
    [InlineData(@"environment.QUORATE_KEYSPACE_LISTEN=big=redis://0.0.0.0:6380\, t=http://[::]:12379/")]
    [InlineData(@"environment.QUORATE_KEYSPACE_LISTEN=redis=redis+sentinel://0.0.0.0\,s3=0.0.0.0\,kafka=0.0.0.0:9093")]
    public void The_pods_of_the_chart_have_valid_settings(string values)
    {
        List<object> objects = Render(values);
        V1StatefulSet members = objects.OfType<V1StatefulSet>().Single();
        V1Container container = members.Spec.Template.Spec.Containers.Single();
        var problems = new List<string>();
        List<RawSetting> given = SettingsBuilder.FromEnvironment(VariablesOf("no-0", objects), problems);
        ServerSettings settings = SettingsBuilder.Build(SettingsDefaults.Start, problems, given);
        Assert.Empty(problems);
        Assert.Equal(members.Spec.Replicas, settings.StatefulSetReplicas);
        Assert.Equal(
            container.Ports.Select(static port => port.ContainerPort).Order(),
            settings.Listeners.Select(static listener => listener.Url.Port).Order());
        Assert.Equal(
            container.Ports.Select(static port => port.ContainerPort).Order(),
            objects.OfType<V1Service>().SelectMany(static one => one.Spec.Ports).Select(static p => p.Port).Order());
    }

    // A new number of replicas must restart no pod, and no Service may send clients to the Job.
    [Fact]
    public void Only_the_hooks_of_the_chart_know_the_number_of_replicas()
    {
        List<object> three = Render("replicas=3,tlsSecret=certificates");
        V1PodTemplateSpec pod = three.OfType<V1StatefulSet>().Single().Spec.Template;
        Assert.Equal(
            KubernetesYaml.Serialize(pod),
            KubernetesYaml.Serialize(
                Render("replicas=5,tlsSecret=certificates").OfType<V1StatefulSet>().Single().Spec.Template));
        Assert.NotEmpty(pod.Metadata.Labels.Except(three.OfType<V1Job>().Single().Spec.Template.Metadata.Labels));
        Assert.DoesNotContain(Render("replicas=0"), static one => one is V1Job or V1ConfigMap);
    }

    [Fact]
    public void The_chart_passes_the_linter_and_refuses_two_replicas()
    {
        Tool.Run(Tool.Find("helm"), ["lint", "--strict", Chart]).Succeeded();
        Assert.Contains("replicas is 2", Template("replicas=2").Error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_login_of_the_former_chart_still_reaches_the_pods()
    {
        V1Container container =
            Render("joinSecret=login").OfType<V1StatefulSet>().Single().Spec.Template.Spec.Containers.Single();
        Assert.Equal(
            ["QUORATE_USER login/user", "QUORATE_PASSWORD login/password"],
            container.Env.Where(static one => one.ValueFrom?.SecretKeyRef is not null).Select(static one =>
                $"{one.Name} {one.ValueFrom.SecretKeyRef.Name}/{one.ValueFrom.SecretKeyRef.Key}"));
    }

    /// <summary>The variables of a pod's container, among the objects of the rendered chart.</summary>
    internal static Dictionary<string, string> VariablesOf(string pod, List<object> objects) =>
        objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec.Containers.Single().Env.ToDictionary(
            static variable => variable.Name,
            variable => variable.ValueFrom?.ConfigMapKeyRef is { } key
                ? objects.OfType<V1ConfigMap>().Single(map => map.Name() == key.Name).Data[key.Key]
                : variable.ValueFrom?.SecretKeyRef is { } entry
                    && objects.OfType<V1Secret>().SingleOrDefault(one => one.Name() == entry.Name) is { } secret
                ? Encoding.UTF8.GetString(secret.Data[entry.Key])
                : (variable.Value ?? "").Replace("$(POD_NAME)", pod, StringComparison.Ordinal));

    /// <summary>The services of the Compose file, as Compose reads them.</summary>
    internal static JsonObject Compose(string secure = "")
    {
        string file = Path.Combine(Sources.Directory, "deploy", "docker", "compose.yaml");
        string[] command = [$"SECURE={secure}", Tool.Find("docker-compose"), "-f", file, "config", "--format", "json"];
        return JsonNode.Parse(Tool.Run(Tool.Find("env"), command).Succeeded())!["services"]!.AsObject();
    }

    private static string Chart => Path.Combine(Sources.Directory, "deploy", "helm", "quorate");

    internal static Tool.Result Template(string values, params string[] flags) =>
        Tool.Run(Tool.Find("helm"), ["template", "no", Chart, "--set", values, .. flags]);

    // Strict parsing refuses a field that Kubernetes does not know.
    internal static List<object> Render(string values)
    {
        string manifests = Template(values).Succeeded();
        Assert.DoesNotContain(": no\n", manifests, StringComparison.Ordinal); // Unquoted, the name would be a Boolean.
        return KubernetesYaml.LoadAllFromString(manifests, typeMap: null, strict: true);
    }
}
