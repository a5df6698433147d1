using k8s.Models;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A value of the chart takes effect or is refused.</summary>
public sealed class ChartValueTests
{
    private const string Node = "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution";
    private const string Apart = "affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0]";
    private const string Spread = "topologySpreadConstraints[0]";

    [Fact]
    public void Image_and_scheduling_values_reach_the_members_and_the_job()
    {
        string digest = "sha256:" + new string('a', 64);
        List<object> objects = DeployFileTests.Render(
            $"image.digest={digest},image.pullPolicy=Always,imagePullSecrets[0].name=registry,nodeSelector.disk=ssd,"
            + "tolerations[0].key=data,priorityClassName=high,serviceAccount.name=mine,"
            + $"{Node}.nodeSelectorTerms[0].matchExpressions[0].key=rack,{Apart}.topologyKey=host,"
            + $"{Spread}.topologyKey=zone,{Spread}.maxSkew=2,{Spread}.whenUnsatisfiable=DoNotSchedule");
        V1StatefulSet members = objects.OfType<V1StatefulSet>().Single();
        V1PodSpec member = members.Spec.Template.Spec;
        V1PodSpec job = objects.OfType<V1Job>().Single().Spec.Template.Spec;
        Assert.All([member, job], pod => Assert.Equal(
            $"quorate@{digest} Always registry ssd data high mine rack",
            string.Join(
                ' ', pod.Containers[0].Image, pod.Containers[0].ImagePullPolicy, pod.ImagePullSecrets[0].Name,
                pod.NodeSelector["disk"], pod.Tolerations[0].Key, pod.PriorityClassName, pod.ServiceAccountName,
                pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0]
                    .MatchExpressions[0].Key)));
        Assert.NotNull(member.Affinity.PodAntiAffinity);
        Assert.Null(job.Affinity.PodAntiAffinity);
        V1TopologySpreadConstraint spread = Assert.Single(member.TopologySpreadConstraints);
        Assert.Equal("zone", spread.TopologyKey);
        Assert.Equal(members.Spec.Selector.MatchLabels, spread.LabelSelector.MatchLabels);
        Assert.Empty(objects.OfType<V1ServiceAccount>());
    }

    // Kubernetes refuses an upgrade that changes the selector or the claims of a StatefulSet.
    [Fact]
    public void Labels_and_annotations_leave_selectors_and_claims_alone()
    {
        List<object> objects = DeployFileTests.Render(
            "commonLabels.team=shop,podLabels.tier=data,podAnnotations.a=pod,serviceAnnotations.a=service,"
            + "serviceAccount.create=true,serviceAccount.annotations.a=account");
        Assert.All(
            objects.Cast<IMetadata<V1ObjectMeta>>(), static one => Assert.Equal("shop", one.GetLabel("team")));
        V1StatefulSetSpec members = objects.OfType<V1StatefulSet>().Single().Spec;
        V1PodTemplateSpec pod = members.Template;
        Assert.Equal("shop data pod", $"{pod.GetLabel("team")} {pod.GetLabel("tier")} {pod.GetAnnotation("a")}");
        Assert.Equal(2, members.Selector.MatchLabels.Count);
        Assert.Null(members.VolumeClaimTemplates.Single().Metadata.Labels);
        Assert.Equal("service", objects.OfType<V1Service>().Single(static s => s.Name() == "no").GetAnnotation("a"));
        V1ServiceAccount account = objects.OfType<V1ServiceAccount>().Single();
        Assert.Equal(("no", "account"), (account.Name(), account.GetAnnotation("a")));
        Assert.Equal("no", pod.Spec.ServiceAccountName);
        Assert.Null(objects.OfType<V1Job>().Single().Spec.Template.Spec.ServiceAccountName);
    }

    [Fact]
    public void The_service_of_the_clients_has_the_keyspace_ports_that_other_pods_can_reach()
    {
        List<object> objects = DeployFileTests.Render(
            @"redisPort=0,kafkaPort=0,environment.QUORATE_KEYSPACE_LISTEN=a=redis://0.0.0.0:6380\,"
            + @"b=redis://localhost:6381\,c=redis://127.0.0.1:6382\,d=redis://[::1]:6383\,redis=6384\,kafka=:6385");
        Assert.Equal(
            [2379, 6380],
            objects.OfType<V1Service>().Single(static s => s.Name() == "no").Spec.Ports.Select(static p => p.Port));
    }

    [Fact]
    public void The_variables_name_the_mounted_keys_and_the_token()
    {
        List<object> objects = DeployFileTests.Render(
            "tlsSecret=certs,encryptionKeySecret=of-disks,backupKeySecret=of-backups,webIdentity.roleArn=role,"
            + "webIdentity.stsEndpoint=https://sts");
        V1PodSpec pod = objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        Dictionary<string, string> variables = DeployFileTests.VariablesOf("no-0", objects);
        Assert.Equal("certs", VolumeOf("QUORATE_CERT_FILE", "tls.crt").Secret.SecretName);
        Assert.Equal("of-disks", VolumeOf("QUORATE_ENCRYPTION_KEY_FILE", "keys").Secret.SecretName);
        Assert.Equal("of-backups", VolumeOf("QUORATE_BACKUP_KEY_FILE", "keys").Secret.SecretName);
        V1ServiceAccountTokenProjection token =
            VolumeOf("AWS_WEB_IDENTITY_TOKEN_FILE", "token").Projected.Sources.Single().ServiceAccountToken;
        Assert.Equal(("token", "sts.amazonaws.com"), (token.Path, token.Audience));
        Assert.Equal(("role", "https://sts"), (variables["AWS_ROLE_ARN"], variables["AWS_ENDPOINT_URL_STS"]));
        Assert.Contains(
            "needs webIdentity.stsEndpoint", DeployFileTests.Template("webIdentity.roleArn=role").Error,
            StringComparison.Ordinal);

        V1Volume VolumeOf(string variable, string file) => pod.Volumes.Single(volume => volume.Name
            == pod.Containers[0].VolumeMounts.Single(mount => $"{mount.MountPath}/{file}" == variables[variable]).Name);
    }

    [Fact]
    public void Secure_generates_the_unnamed_secrets_and_only_at_the_installation()
    {
        V1Secret[] secrets = [.. DeployFileTests.Render("secure=true,tlsSecret=mine").OfType<V1Secret>()];
        Assert.Equal(["no-secure-backup", "no-secure-master", "no-secure-root"], secrets.Select(static s => s.Name()));
        Assert.NotEqual(secrets[0].Data["keys"], secrets[1].Data["keys"]);
        Assert.All(
            secrets,
            static one => Assert.Equal((true, "keep"), (one.Immutable, one.GetAnnotation("helm.sh/resource-policy"))));
        Assert.Contains(
            "An upgrade creates no keys", DeployFileTests.Template("secure=true", "--is-upgrade").Error,
            StringComparison.Ordinal);
        Assert.DoesNotContain(DeployFileTests.Render("replicas=3"), static one => one is V1Secret or V1NetworkPolicy);
    }

    [Fact]
    public void Secure_refuses_a_port_without_TLS() => Assert.Contains(
        "needs a TLS scheme",
        DeployFileTests.Template("secure=true,environment.QUORATE_KEYSPACE_LISTEN=a=redis://0.0.0.0:6380").Error,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("secure=true")]
    [InlineData("networkPolicy.enabled=true")]
    public void The_network_policy_leaves_the_peer_port_to_the_members_and_the_job(string value)
    {
        List<object> objects = DeployFileTests.Render(
            $"{value},networkPolicy.clients[0].podSelector.matchLabels.app=shop,s3Port=9000,"
            + "environment.QUORATE_KEYSPACE_LISTEN=a=rediss://0.0.0.0:6380");
        V1NetworkPolicySpec policy = objects.OfType<V1NetworkPolicy>().Single().Spec;
        V1StatefulSetSpec members = objects.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal(members.Selector.MatchLabels, policy.PodSelector.MatchLabels);
        Assert.Equal(
            ["", "2378 2379 6379 6380 9000 9092", "2379 2381"],
            policy.Ingress.Select(rule => string.Join(' ', (rule.Ports ?? []).Select(one => one.Port.Value).Order())));
        V1LabelSelector[] sources = [.. policy.Ingress.Select(static rule => rule.FromProperty.Single().PodSelector)];
        V1LabelSelectorRequirement names = sources[0].MatchExpressions.Single();
        V1PodTemplateSpec[] pods = [members.Template, objects.OfType<V1Job>().Single().Spec.Template];
        Assert.Equal(pods.Select(pod => pod.GetLabel(names.Key)), names.Values);
        Assert.All(pods, pod => Assert.Contains(sources[0].MatchLabels.Single(), pod.Metadata.Labels));
        Assert.Equal("shop", sources[1].MatchLabels["app"]);
    }

    // "helm upgrade --reuse-values" passes none of the values that the installed chart did not have.
    [Fact]
    public void Absent_values_and_those_of_a_parent_chart_are_accepted() => Assert.Equal(
        "kubernetes.io/hostname",
        DeployFileTests.Render(
            "serviceAccount=null,affinity=null,podLabels=null,commonLabels=null,topologySpreadConstraints=null,"
            + "tolerations=null,image.digest=null,environment=null,global.domain=example,enabled=true,"
            + "encryptionKeySecret=null,backupKeySecret=null,webIdentity=null,secure=null,networkPolicy=null")
            .OfType<V1StatefulSet>().Single().Spec.Template.Spec.TopologySpreadConstraints.Single().TopologyKey);

    [Theory]
    [InlineData("replicaCount=5", "replicaCount")]
    [InlineData("image.registry=mine", "registry")]
    [InlineData("storage.class=fast", "class")]
    [InlineData("image.digest=latest", "digest")]
    [InlineData(@"podLabels.app\.kubernetes\.io/name=other", "podLabels")]
    public void Unknown_and_harmful_values_are_refused(string value, string name)
    {
        Tool.Result result = DeployFileTests.Template(value);
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains("schema", result.Error, StringComparison.Ordinal);
        Assert.Contains(name, result.Error, StringComparison.Ordinal);
    }
}
