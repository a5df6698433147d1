using System.Collections.Immutable;
using System.Globalization;
using Quorate.StateMachines.Cluster;

namespace Quorate.Settings;

/// <summary>What the client door allows, what it compacts by itself, and how it is watched.</summary>
internal sealed record DoorSettings
{
    /// <summary>Largest write, in bytes.</summary>
    public int MaxRequestBytes { get; init; } = 1536 * 1024; // etcd's default.

    /// <summary>Most conditions, and most operations on either side, of a transaction.</summary>
    public int MaxTxnOps { get; init; } = 128; // etcd's default.

    /// <summary><c>simple</c>, or <c>jwt</c> with its options.</summary>
    public string AuthToken { get; init; } = "simple"; // etcd's default.

    /// <summary>How tokens are signed; null: they are simple ones.</summary>
    public JwtSetting? Jwt => JwtSetting.TryParse(AuthToken, out JwtSetting? jwt) is null ? jwt : null;

    /// <summary>Seconds that a token is good after its last use.</summary>
    public int AuthTokenSeconds { get; init; } = 300; // etcd's default.

    /// <summary>How much work a guess at a password is, as an exponent of 2.</summary>
    public int BcryptCost { get; init; } = 10; // etcd's default.

    /// <summary>Whether the members of the cluster are told to users alone.</summary>
    public bool ProtectMemberList { get; init; }

    /// <summary>Most requests in flight on one connection.</summary>
    public long MaxConcurrentStreams { get; init; } = 1000;

    /// <summary>Silence after which a client is asked whether it is there. Zero: it is never asked.</summary>
    public TimeSpan KeepAliveInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Time for its answer.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(20); // etcd's default.

    /// <summary><c>periodic</c> or <c>revision</c>.</summary>
    public string AutoCompactionMode { get; init; } = "periodic";

    /// <summary>A time, a number of hours, or a number of revisions. 0: there is no automatic compaction.</summary>
    public string AutoCompactionRetention { get; init; } = "0";

    /// <summary>Where only metrics and health are served.</summary>
    public ImmutableArray<ServerUrl> ListenMetricsUrls { get; init; } = [];

    /// <summary>Where only HTTP/1.1 is served. If there are some, the client URLs take only gRPC.</summary>
    public ImmutableArray<ServerUrl> ListenClientHttpUrls { get; init; } = [];

    /// <summary>Where browsers find the dashboard.</summary>
    public ImmutableArray<ServerUrl> ListenAdminUrls { get; init; } = [];

    /// <summary>Whether the dashboard may change anything.</summary>
    public bool AdminActions { get; init; }

    /// <summary><c>basic</c> or <c>extensive</c>.</summary>
    public string Metrics { get; init; } = "basic";

    /// <summary>Origins for browsers. Empty, or one of them <c>*</c>: all.</summary>
    public ImmutableArray<string> Cors { get; init; } = [];

    /// <summary>Names for unencrypted HTTP. Empty, or one of them <c>*</c>: all.</summary>
    public ImmutableArray<string> HostWhitelist { get; init; } = [];

    /// <summary>The entries of the settings that kinds define, by flag. A missing one has its default.</summary>
    public ImmutableDictionary<string, ImmutableArray<string>> OfKinds { get; init; } = [];

    /// <summary>Least level of lines.</summary>
    public string LogLevel { get; init; } = "info";

    /// <summary><c>stderr</c>, <c>stdout</c>, <c>default</c>, or paths.</summary>
    public ImmutableArray<string> LogOutputs { get; init; } = ["default"];

    /// <summary><c>text</c>, <c>json</c> or <c>console</c>.</summary>
    public string LogFormat { get; init; } = "text";

    /// <summary>The destination of the audit log; empty if there is none.</summary>
    public string AuditLog { get; init; } = "";

    /// <summary>The keyspaces whose reads and writes the audit log records.</summary>
    public ImmutableArray<string> AuditData { get; init; } = [];

    /// <summary>What is listened on besides client and peer URLs.</summary>
    public IEnumerable<(SettingKey Key, ImmutableArray<ServerUrl> Urls)> OtherUrls =>
        [(SettingKeys.ListenMetricsUrls, ListenMetricsUrls), (SettingKeys.ListenClientHttpUrls, ListenClientHttpUrls), (SettingKeys.ListenAdminUrls, ListenAdminUrls)];

    /// <summary>How long history is kept; zero: for ever, or it goes by number.</summary>
    public TimeSpan RetentionTime =>
        AutoCompactionMode == "periodic" && ParsedRetention is (_, { } time) ? time : TimeSpan.Zero;

    /// <summary>How many revisions are kept; zero: all, or it goes by time.</summary>
    public long RetentionRevisions =>
        AutoCompactionMode == "revision" && ParsedRetention is ({ } count, _) ? count : 0;

    /// <summary>The retention as a number and as a time; null if it is not of the mode. A bare number means hours (etcd).</summary>
    public (long? Count, TimeSpan? Time)? ParsedRetention
    {
        get
        {
            bool isNumber = long.TryParse(AutoCompactionRetention, NumberStyles.None, CultureInfo.InvariantCulture, out long number);
            if (AutoCompactionMode == "revision") { return isNumber ? (number, null) : null; }
            bool isTime = DurationText.TryParse(AutoCompactionRetention, TimeSpan.FromHours(1), out TimeSpan time);
            return isTime ? (null, time) : null;
        }
    }
}

/// <summary>What is wrong in <see cref="DoorSettings"/>. Looks at nothing but the settings.</summary>
internal static class DoorRules
{
    /// <summary>Returns the errors, each with the setting's name as the operator wrote it.</summary>
    public static IEnumerable<string> Problems(ServerSettings settings)
    {
        DoorSettings door = settings.Door;
        string Written(SettingKey key) => settings.Written(key);

        if (!door.AuditData.IsEmpty && door.AuditLog.Length == 0)
        {
            yield return $"{Written(SettingKeys.AuditData)} needs an audit log. Also set --audit-log.";
        }

        foreach (string name in door.AuditData.Where(static name => name != "*" && !KeyspaceRules.IsName(name)))
        {
            yield return $"{Written(SettingKeys.AuditData)} has '{name}'. Use whole names of keyspaces, or * for all.";
        }

        // The value is not shown, because a user may have mistaken this setting for the token itself.
        if (JwtSetting.TryParse(door.AuthToken, out _) is { } defect)
        {
            yield return $"{Written(SettingKeys.AuthToken)} {defect}";
        }

        string retention = $"{Written(SettingKeys.AutoCompactionRetention)} is '{door.AutoCompactionRetention}'";
        if (door.ParsedRetention is null)
        {
            yield return door.AutoCompactionMode == "revision"
                ? $"{retention}, but the mode revision needs a number of revisions. Use a number such as 10000."
                : DurationText.Problem(Written(SettingKeys.AutoCompactionRetention), door.AutoCompactionRetention);
        }
        else if (door.RetentionTime.TotalSeconds is > 0 and < 1 || door.RetentionTime.TotalDays > 3650)
        {
            yield return $"{retention}, which is out of range. Use 0, or 1s to 3650d.";
        }

        foreach ((SettingKey key, ImmutableArray<ServerUrl> urls) in settings.OtherUrls)
        {
            if (urls.FirstOrDefault(u => u.IsTls) is { } url && settings.ClientTls is { HasFiles: false, Auto: false })
            {
                yield return TlsRules.NoCertificate(settings, key, url, TlsSettingKeys.Client);
            }
        }

        if (!door.ListenClientHttpUrls.IsEmpty && settings.ListenClientUrls.Any(u => u.IsTls) != door.ListenClientHttpUrls.Any(u => u.IsTls))
        {
            yield return $"Only one of {Written(SettingKeys.ListenClientHttpUrls)} and "
                + $"{Written(SettingKeys.ListenClientUrls)} uses TLS. Use http:// for both or https:// for both.";
        }

        if (door.LogOutputs.IsEmpty)
        {
            yield return $"{Written(SettingKeys.LogOutputs)} is empty. Use stderr, stdout or a file path.";
        }

        if (door.LogOutputs.Length > 1 && door.LogOutputs.Contains("default"))
        {
            yield return $"{Written(SettingKeys.LogOutputs)} has 'default', which cannot be combined with other "
                + "destinations. Use stderr in its place.";
        }
    }
}
