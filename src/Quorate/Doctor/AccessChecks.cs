using Quorate.Admin;
using Quorate.Auth;
using Quorate.Doors;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;

namespace Quorate.Doctor;

/// <summary>The ports and keyspaces that anonymous clients can use.</summary>
internal static class AccessChecks
{
    private const string Check = "access";

    /// <summary>The findings of the cluster's list; without one, those that follow from the settings alone.</summary>
    /// <param name="settings">The server's settings, without problems.</param>
    /// <param name="exposure">What the cluster answered; null if no server runs.</param>
    public static IEnumerable<Finding> All(ServerSettings settings, ExposureResult? exposure)
    {
        IEnumerable<ExposureEntry> entries = exposure?.List?.Entries ?? MemberPorts.Of(settings)
            .Where(static port => port.Purpose == MemberPort.Types.Purpose.Peer)
            .Select(port => ExposureRules.OfPeerPort(settings.Name, port));
        Finding[] findings =
        [
            .. entries.Where(static entry => entry.State != ExposureRules.Closed).Select(static entry =>
                Finding.Warning(Check, $"{entry.State}: {ExposureResult.NameOf(entry)}", entry.Reason, entry.Fix)),
        ];
        if (exposure?.List is not null)
        {
            return findings.Length > 0
                ? findings
                : [Finding.Ok(Check, "no port or keyspace is open to anonymous clients")];
        }

        return findings.Append(Finding.Warning(
            Check, "the client ports, the keyspaces and the other members were not checked",
            exposure?.Problem ?? "the users are stored in the cluster, and no server runs in this data directory",
            exposure?.Advice ?? "run this command again while the server runs, or name a member in --endpoints"));
    }
}
