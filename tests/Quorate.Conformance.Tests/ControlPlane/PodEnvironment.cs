using System.Text;
using System.Text.RegularExpressions;
using k8s;
using k8s.Models;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>Computes a container's variables and arguments as a kubelet does at each start of the container.</summary>
internal static partial class PodEnvironment
{
    /// <summary>The variables of Services, then those of <c>envFrom</c>, then those of <c>env</c>.</summary>
    public static async Task<Dictionary<string, string>> OfAsync(ICoreV1Operations core, V1Pod pod)
    {
        var variables = new Dictionary<string, string>();
        V1Container container = pod.Spec.Containers.Single();
        AddLinks(variables, await core.ReadNamespacedServiceAsync("kubernetes", "default"));
        if (pod.Spec.EnableServiceLinks != false)
        {
            V1ServiceList services = await core.ListNamespacedServiceAsync(pod.Namespace());
            foreach (V1Service service in services.Items.Where(static one => one.Spec.ClusterIP != "None"))
            {
                AddLinks(variables, service);
            }
        }

        foreach (V1EnvFromSource source in container.EnvFrom ?? [])
        {
            IDictionary<string, string> data = source.SecretRef is { } secret
                ? await SecretAsync(secret.Name)
                : await ConfigMapAsync(source.ConfigMapRef.Name);
            foreach ((string name, string value) in data) { variables[source.Prefix + name] = value; }
        }

        V1ConfigMapList maps = await core.ListNamespacedConfigMapAsync(pod.Namespace());
        foreach (V1EnvVar variable in container.Env ?? [])
        {
            if (variable.ValueFrom?.ConfigMapKeyRef is { Optional: true } optional
                && maps.Items.All(map => map.Name() != optional.Name))
            {
                continue;
            }

            variables[variable.Name] = variable.ValueFrom switch
            {
                null => Expand(variable.Value ?? "", variables),
                { FieldRef.FieldPath: "metadata.name" } => pod.Name(),
                { SecretKeyRef: { } key } => (await SecretAsync(key.Name))[key.Key],
                { ConfigMapKeyRef: { } key } => (await ConfigMapAsync(key.Name))[key.Key],
                _ => throw new NotSupportedException($"the source of the variable {variable.Name}"),
            };
        }

        return variables;

        async Task<IDictionary<string, string>> SecretAsync(string name) =>
            (await core.ReadNamespacedSecretAsync(name, pod.Namespace())).Data
                .ToDictionary(static one => one.Key, static one => Encoding.UTF8.GetString(one.Value));

        async Task<IDictionary<string, string>> ConfigMapAsync(string name) =>
            (await core.ReadNamespacedConfigMapAsync(name, pod.Namespace())).Data;
    }

    /// <summary>Replaces <c>$(NAME)</c>. A reference to a variable that is not defined yet stays as it is.</summary>
    public static string Expand(string text, Dictionary<string, string> variables) =>
        Reference().Replace(text, match => variables.GetValueOrDefault(match.Groups[1].Value, match.Value));

    private static void AddLinks(Dictionary<string, string> variables, V1Service service)
    {
        (string prefix, string host) = (Word(service.Name()), service.Spec.ClusterIP);
        variables[$"{prefix}_SERVICE_HOST"] = host;
        variables[$"{prefix}_SERVICE_PORT"] = $"{service.Spec.Ports[0].Port}";
        variables[$"{prefix}_PORT"] = $"tcp://{host}:{service.Spec.Ports[0].Port}";
        foreach (V1ServicePort port in service.Spec.Ports)
        {
            variables[$"{prefix}_SERVICE_PORT_{Word(port.Name)}"] = $"{port.Port}";
            variables[$"{prefix}_PORT_{port.Port}_TCP"] = $"tcp://{host}:{port.Port}";
            variables[$"{prefix}_PORT_{port.Port}_TCP_PROTO"] = "tcp";
            variables[$"{prefix}_PORT_{port.Port}_TCP_PORT"] = $"{port.Port}";
            variables[$"{prefix}_PORT_{port.Port}_TCP_ADDR"] = host;
        }

        static string Word(string name) => name.ToUpperInvariant().Replace('-', '_');
    }

    [GeneratedRegex(@"\$\((\w+)\)")]
    private static partial Regex Reference();
}
