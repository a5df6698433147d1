namespace Quorate.Settings;

/// <summary>Whether browsers let pages of other sites write here. Looks at nothing but the settings: where users are asked for, no page does harm.</summary>
internal static class BrowserRules
{
    /// <summary>What to do about it.</summary>
    public const string Advice = "set --cors and --host-whitelist, or enable authentication";

    /// <summary>What any page can do that is opened in a browser which reaches this server; null: nothing. As of etcd's defaults, which programs rely on.</summary>
    public static string? Danger(ServerSettings settings)
    {
        DoorSettings door = settings.Door;
        bool isOpen = door.Cors.IsEmpty || door.Cors.Contains("*");
        ServerUrl? gateway = (door.ListenClientHttpUrls.IsEmpty ? settings.ListenClientUrls : door.ListenClientHttpUrls).FirstOrDefault(static url => !url.IsTls);
        return isOpen && gateway is not null
            ? $"any website that is open in a browser with access to {gateway} can write keys, as with etcd"
            : null;
    }
}
