using Microsoft.Extensions.Options;
using Quorate.Host;
using Quorate.Settings;

namespace Quorate.Server;

/// <summary>Makes the settings of a server out of what an application says.</summary>
internal static class EmbeddedSettings
{
    /// <summary>Reads the options.</summary>
    /// <exception cref="OptionsValidationException">They are wrong; the message says all that is.</exception>
    public static ServerSettings Read(QuorateServerOptions options)
    {
        var problems = new List<string>();
        var given = new List<RawSetting> { new(SettingKeys.Name, options.Name, nameof(options.Name)) };
        if (options.DataDirectory is { } directory) { given.Add(new(SettingKeys.DataDir, directory, nameof(options.DataDirectory))); }
        if (options.Join.Count > 0) { given.Add(new(SettingKeys.Join, string.Join(',', options.Join), nameof(options.Join))); }
        if (options.Members.Count > 0)
        {
            given.Add(new(SettingKeys.InitialCluster, string.Join(',', options.Members), nameof(options.Members)));
            if (PeerPlace(options) is { } listen) { given.Add(new(SettingKeys.ListenPeerUrls, listen, nameof(options.Members))); }
        }

        foreach ((string name, string value) in options.Settings)
        {
            string writtenAs = $"Settings[\"{name}\"]";
            if (SettingKeys.Find(key => Spelling.IsSameWord(key.Flag, name)) is { } key)
            {
                given.Add(new(key, value, writtenAs));
                continue;
            }

            string hint = Spelling.Hint(name, SettingKeys.All.Select(static key => key.Flag));
            problems.Add($"{writtenAs} is not a setting.{hint}");
        }

        ServerSettings settings = MemberSettings.Build(SettingsDefaults.Start, problems, [given]);
        problems.AddRange(MachineProbe.Problems(settings));
        return problems.Count == 0 ? settings : throw new OptionsValidationException(nameof(QuorateServerOptions), typeof(QuorateServerOptions), problems);
    }

    // Where the others look for this member. Its name there is seldom one of this machine's addresses.
    private static string? PeerPlace(QuorateServerOptions options)
    {
        string prefix = options.Name + "=";
        string? own = options.Members.FirstOrDefault(member => member.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];
        AddressForm form = AddressForm.Peer with { AllowsPortZero = true };
        if (own is null || !AddressText.TryParse("", own, form, out ServerUrl? url, out _)) { return null; }
        return url.BindAddress is null ? url.At("0.0.0.0", url.Port).Text : url.Text;
    }
}
