using System.Text;
using k8s;
using k8s.Models;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>
/// One Helm release on a real API server with the real controllers, and an application pod that uses all three
/// protocols through the release's Service.
/// </summary>
internal sealed class ChartRelease : IAsyncDisposable
{
    public const string Namespace = "shop";
    public const string Service = "orders.shop.svc";

    private const string Controllers = "statefulset,job,disruption,garbagecollector,pvc-protection";

    private readonly ClusterProcesses _store = ClusterProcesses.StartReady(1, "--election-timeout=3000");
    private readonly KubeApiServer _api;
    private RunningTool? _controllers;
    private ContainerSpec? _application;
    private int _written;

    public ChartRelease()
    {
        _api = new KubeApiServer(_store);
    }

    public static string CurrentChart => Path.Combine(Sources.Directory, "deploy", "helm", "quorate");

    public string Chart { get; set; } = CurrentChart;

    public Kubelet Kubelet { get; private set; } = null!;

    public ICoreV1Operations Core => _api.Client.CoreV1;

    /// <summary>A directory that is deleted at the end.</summary>
    public string Directory => _store.DataDirectory;

    /// <summary>The application's directory <c>/tls</c>. It uses TLS if this has <c>ca.crt</c>.</summary>
    public string Certificates => Path.Combine(Directory, "tls");

    /// <summary>The password with which the application logs in as root. Null: it is anonymous.</summary>
    public string? Password { get; set; }

    public async Task StartAsync()
    {
        await _api.WaitUntilReadyAsync();
        _controllers = new RunningTool(
            KubeApiServer.Program("kube-controller-manager"), "--kubeconfig", _api.ConfigFile, "--secure-port=0",
            "--leader-elect=false", "--controllers", Controllers);
        await Core.CreateNamespaceAsync(new V1Namespace { Metadata = new() { Name = Namespace } });
        Kubelet = new Kubelet(Core, Namespace, Directory);
        System.IO.Directory.CreateDirectory(Certificates);
        _application = new(Kubelet.Containers.Attach(), ServerProcess.Binary, [], new() { ["/tls"] = Certificates });
    }

    /// <summary>Runs helm for this release.</summary>
    public Task<Tool.Result> HelmAsync(string command, params string[] arguments)
    {
        Kubelet.Log.Enqueue($"== helm {command} {string.Join(' ', arguments)}");
        string[] chart = command is "install" or "upgrade" ? [Chart] : [];
        string[] all =
        [
            command, "orders", .. chart, "--namespace", Namespace, "--kubeconfig", _api.ConfigFile, "--timeout=4m",
            .. arguments,
        ];
        return Task.Run(() => Tool.Run(Tool.Find("helm"), all, seconds: 600));
    }

    /// <summary>Installs the chart, and waits until all pods are ready.</summary>
    public async Task InstallAsync(params string[] values) => (await HelmAsync(
        "install", ["--wait", "--set-string", "environment.QUORATE_ELECTION_TIMEOUT=3000", .. Set(values)]))
        .Succeeded();

    /// <summary>Changes values, and waits until all pods are ready and the surplus ones are gone.</summary>
    public async Task UpgradeAsync(params string[] values)
    {
        (await HelmAsync("upgrade", ["--wait", "--reuse-values", .. Set(values)])).Succeeded();
        await WaitForPodsAsync();
    }

    /// <summary>Returns to a revision. It waits only for the hooks.</summary>
    public async Task RollBackAsync(int revision) => (await HelmAsync("rollback", $"{revision}")).Succeeded();

    /// <summary>Waits until the StatefulSet's pods, and no others, exist and are ready.</summary>
    public Task WaitForPodsAsync() => Eventually.HoldsAsync(async () =>
    {
        V1StatefulSet set = await _api.Client.AppsV1.ReadNamespacedStatefulSetAsync("orders", Namespace);
        IList<V1Pod> pods = await PodsAsync();
        Assert.Equal(set.Spec.Replicas, pods.Count);
        Assert.All(pods, static pod => Assert.True(IsReady(pod), $"{pod.Name()} is not ready"));
    });

    public async Task<IList<V1Pod>> PodsAsync() =>
        (await Core.ListNamespacedPodAsync(Namespace, labelSelector: "app.kubernetes.io/name=quorate")).Items;

    public static bool IsReady(V1Pod pod) =>
        pod.Metadata.DeletionTimestamp is null
        && pod.Status.Conditions?.Any(static condition => condition is { Type: "Ready", Status: "True" }) == true;

    public Task CreateSecretAsync(string name, params (string Key, string Value)[] data) =>
        Core.CreateNamespacedSecretAsync(
            new V1Secret
            {
                Metadata = new() { Name = name },
                Data = data.ToDictionary(static one => one.Key, static one => Encoding.UTF8.GetBytes(one.Value)),
            },
            Namespace);

    /// <summary>Deletes pods and their claims, so that the controller creates them again.</summary>
    public async Task LoseVolumesAsync(params string[] pods)
    {
        foreach (string pod in pods)
        {
            Kubelet.Log.Enqueue($"== {pod} loses its volume");
            await Core.DeleteNamespacedPersistentVolumeClaimAsync($"data-{pod}", Namespace);
            await Core.DeleteNamespacedPodAsync(pod, Namespace);
        }
    }

    /// <summary>Waits until a pod writes a text, from the given line of the log on.</summary>
    public Task WaitForLogAsync(string pod, string text, int from) => Eventually.TrueAsync(
        () => Kubelet.Log.Skip(from).Any(line =>
            line.StartsWith(pod, StringComparison.Ordinal) && line.Contains(text, StringComparison.Ordinal)),
        $"{pod} to write '{text}'");

    /// <summary>Runs a command in a pod, as <c>kubectl exec</c> does.</summary>
    public Task<Tool.Result> ExecAsync(string pod, string command, string input = "") =>
        Kubelet.Containers.RunAsync(Kubelet.ContainerOf(pod), command.Split(' '), input);

    /// <summary>Runs <c>quorate</c> or <c>redis-cli</c> in the application's pod, with the Service's address.</summary>
    public Task<Tool.Result> TryAsync(string command, string input = "")
    {
        bool hasTls = File.Exists(Path.Combine(Certificates, "ca.crt"));
        string[] words = command.Split(' ');
        string[] tls = hasTls ? ["--cacert", "/tls/ca.crt"] : [];
        if (words[0] == "redis-cli")
        {
            string[] login = Password is null ? [] : ["--user", "root", "--pass", Password];
            words = [words[0], "-e", "-h", Service, .. hasTls ? ["--tls", .. tls] : tls, .. login, .. words[1..]];
        }
        else
        {
            string[] login = Password is null ? [] : ["--user", $"root:{Password}"];
            words = [.. words, "--endpoints", words[1] == "stream" ? $"{Service}:9092" : Service, .. tls, .. login];
        }

        return Kubelet.Containers.RunAsync(_application!, words, input);
    }

    /// <summary>The same, until the command succeeds. Returns its output.</summary>
    public async Task<string> DoAsync(string command, string input = "")
    {
        string output = "";
        await Eventually.HoldsAsync(async () => output = (await TryAsync(command, input)).Succeeded());
        return output;
    }

    /// <summary>The ids of the members by name, once the members are the first pods and all vote.</summary>
    public async Task<Dictionary<string, string>> MembersAsync(int count)
    {
        Dictionary<string, string> ids = [];
        await Eventually.HoldsAsync(async () =>
        {
            string json = (await TryAsync("quorate member list --format json")).Succeeded();
            Member[] members = [.. MemberListResponse.Parser.ParseJson(json).Members];
            Assert.DoesNotContain(members, static member => member.IsLearner || member.Name.Length == 0);
            ids = members.ToDictionary(static member => member.Name, static member => $"{member.ID:x}");
            Assert.Equal(Enumerable.Range(0, count).Select(static i => $"orders-{i}"), ids.Keys.Order());
        });
        return ids;
    }

    /// <summary>Writes one more value through each protocol, and checks that all earlier ones are there.</summary>
    public async Task WriteAndCheckAsync()
    {
        string value = $"value{++_written:00}";
        await DoAsync($"quorate kv put order/{value} x");
        await DoAsync($"redis-cli sadd orders {value}");
        await DoAsync("quorate stream produce orders", $"{value}\n");
        string[] expected = [.. Enumerable.Range(1, _written).Select(static i => $"value{i:00}")];
        Assert.Equal(expected, Values(await DoAsync("quorate kv get order/ --prefix")));
        Assert.Equal(expected, Values(await DoAsync("redis-cli smembers orders")));
        Assert.Equal(expected, Values(await DoAsync("quorate stream consume orders --from-beginning --until-end")));

        // A command that was repeated may have produced its record twice.
        static IEnumerable<string> Values(string output) => output.Split('\n', '/')
            .Where(static word => word.StartsWith("value", StringComparison.Ordinal)).Distinct().Order();
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            if (Kubelet is null) { return; }
            TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', Kubelet.Log));
            await Kubelet.DisposeAsync();
        }
        finally
        {
            _controllers?.Dispose();
            _api.Dispose();
            _store.Dispose();
        }
    }

    private static string[] Set(string[] values) => [.. values.SelectMany(static value => new[] { "--set", value })];
}
