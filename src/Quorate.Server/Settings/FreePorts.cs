using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Settings;

/// <summary>
/// Port 0 means any free port. The system chooses it before anything is started, so that the log, clients and members are told one that can be
/// connected to. Ids still come from what was written: they are the same after the next start, on another port.
/// </summary>
internal static class FreePorts
{
    /// <summary>Puts free ports in the place of every port 0.</summary>
    /// <param name="settings">Without problems.</param>
    public static ServerSettings Choose(ServerSettings settings)
    {
        var held = new List<Socket>(); // Until all are chosen, so that none comes twice.
        try
        {
            ImmutableArray<ServerUrl> Listen(ImmutableArray<ServerUrl> urls) => [.. urls.Select(u => u.Port == 0 ? u.At(u.Host, Free(u.BindAddress!, held)) : u)];
            ImmutableArray<ServerUrl> clients = Listen(settings.ListenClientUrls);
            ImmutableArray<ServerUrl> peers = Listen(settings.ListenPeerUrls);
            int[] clientPorts = Chosen(settings.ListenClientUrls, clients);
            int[] peerPorts = Chosen(settings.ListenPeerUrls, peers);
            ImmutableArray<ServerUrl> advertised = Tell(settings.AdvertisePeerUrls, peerPorts);
            var told = settings.AdvertisePeerUrls.Zip(advertised).DistinctBy(pair => pair.First.Text).ToDictionary(pair => pair.First.Text, pair => pair.Second);
            var shared = settings.KeyspacePorts.Where(k => k.IsShared)
                .ToDictionary(k => (k.Key, k.Url), k => Listen([k.Url])[0]);
            return settings with
            {
                ListenClientUrls = clients,
                AdvertiseClientUrls = Tell(settings.AdvertiseClientUrls, clientPorts),
                ListenPeerUrls = peers,
                AdvertisePeerUrls = advertised,
                InitialCluster = [.. settings.InitialCluster.Select(m => m with { PeerUrl = told.GetValueOrDefault(m.PeerUrl.Text, m.PeerUrl) })],
                ReadListens = [.. settings.ReadListens.Select(r => r with { Url = Listen([r.Url])[0] })],
                KeyspaceListens =
                [
                    .. settings.KeyspaceListens.Select(
                        k => k with { Url = k.IsShared ? shared[(k.Key, k.Url)] : Listen([k.Url])[0] }),
                ],
                Door = settings.Door with
                {
                    ListenMetricsUrls = Listen(settings.Door.ListenMetricsUrls),
                    ListenClientHttpUrls = Listen(settings.Door.ListenClientHttpUrls),
                    ListenAdminUrls = Listen(settings.Door.ListenAdminUrls),
                },
            };
        }
        finally
        {
            foreach (Socket socket in held) { socket.Dispose(); }
        }
    }

    private static int[] Chosen(ImmutableArray<ServerUrl> written, ImmutableArray<ServerUrl> chosen) =>
        [.. written.Zip(chosen).Where(pair => pair.First.Port == 0).Select(pair => pair.Second.Port)];

    // The first URL with port 0 that is told is that of the first one that is listened on, and so on.
    private static ImmutableArray<ServerUrl> Tell(ImmutableArray<ServerUrl> urls, int[] ports)
    {
        int next = 0;
        return [.. urls.Select(u => u.Port == 0 ? u.At(u.Host, ports[Math.Min(next++, ports.Length - 1)]) : u)];
    }

    // An address that cannot be bound keeps port 0: MachineProbe tells why.
    private static int Free(IPEndPoint address, List<Socket> held)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        held.Add(socket);
        try
        {
            socket.Bind(address);
            return ((IPEndPoint)socket.LocalEndPoint!).Port;
        }
        catch (SocketException)
        {
            return 0;
        }
    }
}
