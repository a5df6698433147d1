using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Prepares a cluster when the model is complete, and rejects one that could never become healthy.</summary>
internal static class ClusterStartup
{
    public static Task PrepareAsync(QuorateResource cluster, DistributedApplicationModel model)
    {
        int[] ports = FixedPeerPorts(cluster);
        foreach (QuorateResource other in model.Resources.OfType<QuorateResource>())
        {
            if (other != cluster && FixedPeerPorts(other).Intersect(ports).ToArray() is [int port, ..])
            {
                throw new DistributedApplicationException(
                    $"The clusters '{cluster.Name}' and '{other.Name}' both use the peer port {port}. "
                    + "Pass another peerPort to WithDataDirectory for one of them.");
            }
        }

        cluster.Data.CheckPeerPorts(cluster.Members[0].Name, ports);
        if (cluster.TryGetLastAnnotation(out ExplicitStartupAnnotation? explicitStart))
        {
            foreach (QuorateMemberResource member in cluster.Members) { member.Annotations.Add(explicitStart); }
        }

        return Task.CompletedTask;
    }

    private static int[] FixedPeerPorts(QuorateResource cluster) =>
        [.. cluster.Members.Select(static member => member.GetEndpoint("peer").EndpointAnnotation.Port).OfType<int>()];
}
