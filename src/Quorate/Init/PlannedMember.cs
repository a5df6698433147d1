using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Doors;
using Quorate.Doors.Aws;
using Quorate.Doors.Host;
using Quorate.Settings;

namespace Quorate.Init;

/// <summary>The name and the addresses of a member that <c>init</c> prepares.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Client">Its client URL. All other ports keep their usual distance from this one.</param>
internal sealed record PlannedMember(string Name, ServerUrl Client)
{
    private const int UsualPort = 2379;
    private const int PortStep = 100;
    private const int MaxNameLength = 63;

    public ServerUrl Peer => Client.At(Client.Host, Client.Port + 1);

    public ServerUrl Console => Client.At(Client.Host, Client.Port - 1);

    /// <summary>The listeners of all protocols but etcd, each with its title and its setting.</summary>
    public static (string Title, SettingKey Key, UrlScheme Scheme)[] Protocols { get; } =
    [
        .. DoorTable.Kinds.All.Select(
            static kind => (kind.Protocols, SettingKeys.KindListens[kind.Name], kind.Schemes[0])),
        ("all AWS services", SettingKeys.AwsListen, AwsDoor.Scheme),
        ("schema registry", SettingKeys.SchemaRegistryListen, DoorTable.RegistryScheme),
    ];

    private IEnumerable<int> Ports =>
        [Client.Port, Peer.Port, Console.Port, .. Protocols.Select(one => UrlOf(one.Scheme).Port)];

    /// <summary>Parses <c>NAME=HOST[:PORT]</c>. Without a port, it avoids those of the other members.</summary>
    /// <exception cref="CliException">The text is invalid, or clashes with another member.</exception>
    public static PlannedMember Parse(string text, IReadOnlyList<PlannedMember> others)
    {
        if (text.Split('=', 2) is not [{ Length: > 0 and <= MaxNameLength } name, var address]
            || !char.IsAsciiLetterOrDigit(name[0])
            || !name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
        {
            throw Usage(AddressText.SecretProblem("A member", text)
                ?? $"'{text}' is not NAME=HOST, such as a=10.0.0.1. A name has up to {MaxNameLength} letters, digits, "
                + "'-' and '_'.");
        }

        if (others.Any(other => other.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            throw Usage($"Two members are named {name}. Give each its own name.");
        }

        for (int port = UsualPort; ; port += PortStep)
        {
            var member = new PlannedMember(name, ParseUrl(name, address, port));
            if (member.Ports.Any(static one => one is < 1 or > IPEndPoint.MaxPort))
            {
                throw Usage($"Member {name} would need the ports {member.Ports.Min()} to {member.Ports.Max()}. "
                    + $"Use a port nearer to {UsualPort}.");
            }

            if (others.FirstOrDefault(member.ClashesWith) is not { } rival) { return member; }
            if (member.Client.Port != port)
            {
                throw Usage($"Members {rival.Name} and {name} would share a port. Leave out their ports, or choose "
                    + $"ports that are {PortStep} apart.");
            }
        }
    }

    /// <summary>Where it serves a protocol.</summary>
    public ServerUrl UrlOf(UrlScheme scheme) => (Client with { Text = $"{scheme.Tls}://" }).At(
        Client.Host, (scheme.TlsPort ?? scheme.UsualPort) + Client.Port - UsualPort);

    /// <summary>Its name and addresses as the keys of a settings file.</summary>
    public JsonObject Settings()
    {
        var settings = new JsonObject
        {
            [SettingKeys.Name.Json] = Name,
            [SettingKeys.ListenClientUrls.Json] = Listener(Client),
            [SettingKeys.AdvertiseClientUrls.Json] = Client.Text,
            [SettingKeys.ListenPeerUrls.Json] = Listener(Peer),
            [SettingKeys.AdvertisePeerUrls.Json] = Peer.Text,
            [SettingKeys.ListenAdminUrls.Json] = Listener(Console),
        };
        foreach ((_, SettingKey key, UrlScheme scheme) in Protocols) { settings[key.Json] = Listener(UrlOf(scheme)); }
        return settings;
    }

    /// <summary>The text that <see cref="Parse"/> reads.</summary>
    public override string ToString() => $"{Name}={Client}";

    private static ServerUrl ParseUrl(string name, string address, int port)
    {
        AddressForm form = AddressForm.Client with { PrefersTls = true, DefaultPort = port };
        if (!AddressText.TryParse($"Member {name}", address, form, out ServerUrl? url, out string? problem))
        {
            throw Usage(problem);
        }

        return url.IsTls && !url.IsWildcard && Uri.CheckHostName(url.Host) != UriHostNameType.Unknown
            ? url
            : throw Usage($"Member {name} has '{address}'. Give only the host at which other machines reach it.");
    }

    // A server cannot listen on a host name.
    private static string Listener(ServerUrl url) => (url.BindAddress is null ? url.At("0.0.0.0", url.Port) : url).Text;

    private static CliException Usage(string message) => new(ExitCode.Usage, message);

    private static string MachineOf(ServerUrl url) =>
        url.BindAddress?.Address.ToString() ?? url.Host.ToLower(CultureInfo.InvariantCulture);

    private bool ClashesWith(PlannedMember other) =>
        MachineOf(Client) == MachineOf(other.Client) && Ports.Intersect(other.Ports).Any();
}
