using System.Security.Cryptography;
using k8s;
using Xunit;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>A real kube-apiserver on loopback that stores its objects in Quorate.</summary>
internal sealed class KubeApiServer : IDisposable
{
    private const string Token = "test-token";

    private readonly RunningTool _server;

    /// <summary>Starts the server.</summary>
    /// <param name="store">A running cluster. Its directory also gets the server's files.</param>
    /// <param name="flags">More flags.</param>
    public KubeApiServer(ClusterProcesses store, params string[] flags)
    {
        string program = Program("kube-apiserver");
        int port = ServerProcess.FreePorts(1)[0];
        string url = $"https://127.0.0.1:{port}";
        using var key = RSA.Create(2048);
        string keyFile = Write("accounts.key", key.ExportRSAPrivateKeyPem());
        ConfigFile = Write("kubeconfig", $$$"""
            {
              "apiVersion": "v1", "kind": "Config", "current-context": "test",
              "clusters": [{"name": "test", "cluster": {"server": "{{{url}}}", "insecure-skip-tls-verify": true}}],
              "users": [{"name": "test", "user": {"token": "{{{Token}}}"}}],
              "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]
            }
            """);
        _server = new RunningTool(
            program,
            [
                "--etcd-servers", string.Join(',', store.Servers.Select(static s => $"http://{s.Host}:{s.ClientPort}")),
                "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", $"--secure-port={port}",
                "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
                "--cert-dir", Path.Combine(store.DataDirectory, "certificates"),
                "--service-account-key-file", keyFile, "--service-account-signing-key-file", keyFile,
                "--service-account-issuer", url, "--disable-admission-plugins=ServiceAccount",
                "--token-auth-file", Write("tokens", $"{Token},admin,1,system:masters\n"), .. flags,
            ]);
        Client = new Kubernetes(
            new KubernetesClientConfiguration { Host = url, AccessToken = Token, SkipTlsVerify = true });

        string Write(string name, string text)
        {
            string path = Path.Combine(store.DataDirectory, name);
            File.WriteAllText(path, text);
            return path;
        }
    }

    public Kubernetes Client { get; }

    /// <summary>A kubeconfig file for this server.</summary>
    public string ConfigFile { get; }

    public string Log => _server.Error;

    /// <summary>The path of a program of the control plane, or a skip with the reason.</summary>
    public static string Program(string name)
    {
        string path = $"/usr/local/lib/kubernetes/bin/{name}";
        Assert.SkipUnless(File.Exists(path), $"{name} is not installed; '.ci/soak kubernetes' installs it");
        return path;
    }

    public Task WaitUntilReadyAsync() => Eventually.TrueAsync(
        async () => await TryGetAsync("/readyz") == "ok", "kube-apiserver to be ready", () => Log);

    /// <summary>The body of the response, or null if there is no connection.</summary>
    public async Task<string?> TryGetAsync(string path)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(Client.BaseUri, path));
        request.Headers.Authorization = new("Bearer", Token);
        try
        {
            using HttpResponseMessage response = await Client.HttpClient.SendAsync(request);
            return await response.Content.ReadAsStringAsync();
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public void Dispose()
    {
        Client.Dispose();
        _server.Dispose();
    }
}
