using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Quorate.Settings;

/// <summary>The address by which other machines most likely reach this one, for who listens on all and has not said what to tell.</summary>
internal static class MachineAddress
{
    /// <summary>Looks at this machine's interfaces.</summary>
    /// <param name="listen">The wildcard that is listened on: <c>0.0.0.0</c> hears no IPv6.</param>
    /// <returns>Null if only this machine itself can reach it.</returns>
    public static IPAddress? Find(IPAddress listen)
    {
        try
        {
            return Choose(
                listen,
                NetworkInterface.GetAllNetworkInterfaces().Where(i => i.OperationalStatus is OperationalStatus.Up or OperationalStatus.Unknown)
                    .Select(i => i.GetIPProperties())
                    .SelectMany(p => p.UnicastAddresses.Select(a => (a.Address, p.GatewayAddresses.Any(g => g.Address.AddressFamily == a.Address.AddressFamily)))));
        }
        catch (NetworkInformationException)
        {
            return null; // The system does not tell: then nobody else is promised anything.
        }
    }

    /// <summary>True if a host is known to have no address of this machine.</summary>
    public static async Task<bool> IsOfAnotherAsync(string host, CancellationToken stop)
    {
        try
        {
            IPAddress[] addresses = await Dns.GetHostAddressesAsync(host, stop);
            return !addresses.Any(IPAddress.IsLoopback) && !NetworkInterface.GetAllNetworkInterfaces()
                .SelectMany(static one => one.GetIPProperties().UnicastAddresses)
                .Any(own => addresses.Contains(own.Address));
        }
        catch (Exception e) when (e is SocketException or NetworkInformationException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>The interface of the default route is the one that leads to others, as in etcd; IPv4 first. Without a route, any that is not of this machine alone.</summary>
    internal static IPAddress? Choose(IPAddress listen, IEnumerable<(IPAddress Address, bool HasDefaultRoute)> addresses) =>
        addresses.Where(a => !IPAddress.IsLoopback(a.Address) && !a.Address.IsIPv6LinkLocal)
            .Where(a => listen.AddressFamily == AddressFamily.InterNetworkV6 || a.Address.AddressFamily == AddressFamily.InterNetwork)
            .OrderByDescending(a => a.HasDefaultRoute).ThenBy(a => a.Address.AddressFamily == AddressFamily.InterNetworkV6)
            .Select(a => a.Address).FirstOrDefault();
}
