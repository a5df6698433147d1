using System.Globalization;

namespace Quorate.Settings;

/// <summary>The peer URLs of the pods of a Kubernetes StatefulSet. They differ only in the pod's ordinal.</summary>
/// <param name="Url">The peer URL of one pod, such as <c>http://orders-2.orders-members.shop.svc:2380</c>.</param>
/// <param name="Prefix">The start of its host, <c>orders-</c>.</param>
/// <param name="Ordinal">Its ordinal, 2.</param>
/// <param name="Domain">The rest of its host, <c>.orders-members.shop.svc</c>.</param>
internal sealed record PodAddresses(ServerUrl Url, string Prefix, int Ordinal, string Domain)
{
    /// <summary>An example for error messages.</summary>
    public const string Example = "http://orders-0.orders-members.shop.svc:2380";

    /// <summary>Derives the addresses from one pod's URL. Returns null if its host is not a pod's name.</summary>
    public static PodAddresses? Of(ServerUrl url)
    {
        string pod = url.Host.Split('.')[0];
        int digits = pod.LastIndexOf('-') + 1;
        return digits > 1
            && int.TryParse(pod.AsSpan(digits), NumberStyles.None, CultureInfo.InvariantCulture, out int ordinal)
            ? new(url, pod[..digits], ordinal, url.Host[pod.Length..])
            : null;
    }

    /// <summary>The name of a pod.</summary>
    public string NameOf(int ordinal) => Prefix + ordinal.ToString(CultureInfo.InvariantCulture);

    /// <summary>The peer URL of a pod.</summary>
    public ServerUrl PeerUrlOf(int ordinal) => Url.At(NameOf(ordinal) + Domain, Url.Port);

    /// <summary>The ordinal of the pod that has one of these peer URLs. Returns null if there is none.</summary>
    public int? OrdinalOf(IEnumerable<string> peerUrls) => peerUrls
        .Select(static text => ServerUrl.TryParse(text, out ServerUrl? url) is null ? Of(url!) : null)
        .FirstOrDefault(pod => pod is not null && pod.Prefix == Prefix && pod.Domain == Domain)?.Ordinal;
}
