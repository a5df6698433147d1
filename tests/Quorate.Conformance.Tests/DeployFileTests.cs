using k8s;
using k8s.Models;
using Xunit;
using YamlDotNet.Core;
using YamlDotNet.Serialization;

namespace Quorate.Conformance.Tests;

/// <summary>The files of deploy/ mean to their tools what they are meant to.</summary>
public sealed class DeployFileTests
{
    // Compose reads "a:/data" as a path on a Windows drive, on every system.
    [Fact]
    public void Each_member_of_the_compose_file_has_a_named_volume()
    {
        using StreamReader text = File.OpenText(Path.Combine(Sources.Directory, "deploy", "docker", "compose.yaml"));
        var file = new DeserializerBuilder().Build()
            .Deserialize<Dictionary<string, Dictionary<object, object>>>(new MergingParser(new Parser(text)));
        string[] volumes = [.. file["volumes"].Keys.Cast<string>()];
        Assert.All(volumes, static volume => Assert.True(volume.Length > 1, volume));
        Assert.Equal(
            volumes.Select(static volume => $"{volume}:/data"),
            file["services"].Values.Cast<Dictionary<object, object>>()
                .Select(static service => (string)Assert.Single((List<object>)service["volumes"])));
    }

    [Fact]
    public void Pods_of_a_chart_that_grows_join_and_found_nothing()
    {
        string chart = Path.Combine(Sources.Directory, "deploy", "helm", "quorate");
        string manifests = Tool.Run(Tool.Find("helm"), ["template", "no", chart, "--set", "join=true"]).Succeeded();
        V1StatefulSet members = KubernetesYaml.LoadAllFromString(manifests, typeMap: null, strict: true)
            .OfType<V1StatefulSet>().Single();
        Assert.Contains("name: \"no\"", manifests, StringComparison.Ordinal); // Unquoted, it would be a Boolean.
        Dictionary<string, string> variables =
            members.Spec.Template.Spec.Containers.Single().Env.ToDictionary(static v => v.Name, static v => v.Value);
        Assert.DoesNotContain("QUORATE_INITIAL_CLUSTER", variables);
        Assert.StartsWith(
            "http://no-0.no-members.default.svc:2379,", variables["QUORATE_JOIN"], StringComparison.Ordinal);
        Assert.Equal(
            "http://$(POD_NAME).no-members.default.svc:2380", variables["QUORATE_INITIAL_ADVERTISE_PEER_URLS"]);
    }
}
