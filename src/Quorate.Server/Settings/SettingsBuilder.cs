using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.Doors;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Host;

namespace Quorate.Settings;

/// <summary>A value as the operator wrote it, and where.</summary>
/// <param name="Key">Which setting.</param>
/// <param name="Value">The text.</param>
/// <param name="WrittenAs">How to name it to the operator: <c>--name</c>, <c>QUORATE_NAME</c>, <c>a.json line 3, name</c>.</param>
internal readonly record struct RawSetting(SettingKey Key, string Value, string WrittenAs);

/// <summary>What differs between the verbs when a setting is not given.</summary>
/// <param name="DataDirSuffix">The data directory is the name and this.</param>
/// <param name="Token">The cluster token.</param>
/// <param name="AllowPlaintext">Whether to listen beyond this machine without being told.</param>
/// <param name="LogFormat">Form of log lines.</param>
/// <param name="TraceService">The service's name in traces.</param>
internal sealed record SettingsDefaults(string DataDirSuffix, string Token, bool AllowPlaintext, string LogFormat, string TraceService)
{
    /// <summary>Of <c>quorate start</c>.</summary>
    public static readonly SettingsDefaults Start = new(".quorate", "quorate-cluster", AllowPlaintext: false, "text", "quorate");

    /// <summary>Of <c>quorate etcd</c>: etcd's.</summary>
    public static readonly SettingsDefaults Etcd = new(".etcd", "etcd-cluster", AllowPlaintext: true, "json", "etcd");
}

/// <summary>Turns texts into <see cref="ServerSettings"/>. Collects what cannot be read instead of stopping at the first.</summary>
internal sealed class SettingsBuilder
{
    private readonly Dictionary<string, RawSetting> _raw = new(StringComparer.Ordinal);
    private readonly List<string> _problems;

    private SettingsBuilder(List<string> problems) => _problems = problems;

    /// <summary>Builds settings from sources, the strongest first: a setting found in one hides it in those that follow.</summary>
    /// <param name="defaults">For what no source has.</param>
    /// <param name="problems">Gets everything that is wrong, <see cref="ServerSettings.Problems"/> included.</param>
    /// <param name="sources">Flags, environment, file.</param>
    public static ServerSettings Build(SettingsDefaults defaults, List<string> problems, params IEnumerable<RawSetting>[] sources)
    {
        var builder = new SettingsBuilder(problems);
        foreach (IEnumerable<RawSetting> source in sources)
        {
            // Within one source the last one wins, as on every command line.
            foreach (RawSetting raw in source.Reverse()) { builder._raw.TryAdd(raw.Key.Flag, raw); }
        }

        ServerSettings settings = builder.Settings(defaults);
        problems.AddRange(settings.Problems());
        return problems.Count == 0 ? FreePorts.Choose(settings) : settings;
    }

    /// <summary>The settings in the environment. Unknown QUORATE_ names are problems, so that a typo is not silence.</summary>
    public static List<RawSetting> FromEnvironment(IReadOnlyDictionary<string, string> environment, List<string> problems)
    {
        var found = new List<RawSetting>();
        foreach ((string name, string value) in environment.OrderBy(e => e.Key, StringComparer.Ordinal))
        {
            if (!name.StartsWith(SettingKey.VariablePrefix, StringComparison.Ordinal) || OtherVariables.Contains(name)) { continue; }

            // With two underscores it belongs to the .NET configuration of an application, section Quorate.
            if (name.StartsWith(SettingKey.VariablePrefix + "_", StringComparison.Ordinal)) { continue; }
            if (LinkVariables.IsLink(name, environment)) { continue; }
            SettingKey? key = Array.Find(SettingKeys.All, k => k.Variable == name);
            if (key is null) { problems.Add($"{name} is set, but there is no such setting{Hint(name, SettingKeys.All.Select(k => k.Variable))}."); }
            else { found.Add(new RawSetting(key, value, name)); }
        }

        return found;
    }

    /// <summary><c>; did you mean X</c> if one of the candidates is at most two letters away, else nothing.</summary>
    public static string Hint(string text, IEnumerable<string> candidates)
    {
        string? best = null;
        int distance = 3;
        foreach (string candidate in candidates)
        {
            int d = Distance(Letters(text), Letters(candidate), distance);
            if (d < distance) { (best, distance) = (candidate, d); }
        }

        return best is null ? "" : $"; did you mean {best}";
    }

    /// <summary>True for data_dir, data-dir and dataDir: one word in three manners.</summary>
    public static bool IsSameWord(string a, string b) => Letters(a).Equals(Letters(b), StringComparison.OrdinalIgnoreCase);

    private static string Letters(string text) => string.Concat(text.Where(char.IsLetterOrDigit));

    // Read or set by other verbs, not settings of a server.
    private static readonly ImmutableHashSet<string> OtherVariables =
        ["QUORATE_ENDPOINTS", "QUORATE_CONFIG", "QUORATE_CACERT", "QUORATE_CERT", "QUORATE_KEY", "QUORATE_INSECURE_SKIP_TLS_VERIFY",
            "QUORATE_LOCK_KEY", "QUORATE_LOCK_REV", "QUORATE_KEYSPACE", "QUORATE_USER", "QUORATE_PASSWORD",
            "QUORATE_KAFKA_ENDPOINTS"];

    private ServerSettings Settings(SettingsDefaults defaults)
    {
        string name = Text(SettingKeys.Name, "default");
        ImmutableArray<ServerUrl> listenClient = Urls(SettingKeys.ListenClientUrls, [Local(2379)]);
        ImmutableArray<ServerUrl> listenPeer = Urls(SettingKeys.ListenPeerUrls, [Local(2380)]);
        string token = Text(SettingKeys.InitialClusterToken, defaults.Token);
        ImmutableArray<InitialMember> members = Members(token);
        ImmutableArray<ServerUrl> advertisePeer = Urls(SettingKeys.AdvertisePeerUrls, AdvertisedPeerUrls(name, listenPeer, members));
        ImmutableArray<KeyspaceListen> keyspacePorts = KeyspacePorts();
        var plain = new ServerSettings();
        return new ServerSettings
        {
            Name = name,
            DataDir = Text(SettingKeys.DataDir, name + defaults.DataDirSuffix),
            ListenClientUrls = listenClient,
            AdvertiseClientUrls = Urls(SettingKeys.AdvertiseClientUrls, Reachable(listenClient)),
            ReadListens = ReadPorts(),
            KeyspaceListens = keyspacePorts,
            KeyspaceAdvertises = ToldPorts(keyspacePorts),
            ListenPeerUrls = listenPeer,
            AdvertisePeerUrls = advertisePeer,
            InitialCluster = _raw.ContainsKey(SettingKeys.InitialCluster.Flag) ? members : Alone(name, advertisePeer, listenPeer, token),
            Token = token,
            InitialClusterState = Text(SettingKeys.InitialClusterState, "new"),
            Join = Urls(SettingKeys.Join, []),
            ConfirmIdentity = Text(SettingKeys.ConfirmIdentity, ""),
            Zone = Text(SettingKeys.Zone, ""),
            MemberWeight = LongNumber(SettingKeys.MemberWeight, plain.MemberWeight),
            ReplaceAfter = Duration(SettingKeys.ReplaceAfter, plain.ReplaceAfter),
            MoveBytesPerSecond = LongNumber(SettingKeys.MoveBytesPerSecond, plain.MoveBytesPerSecond),
            HeartbeatMilliseconds = Number(SettingKeys.HeartbeatInterval, plain.HeartbeatMilliseconds),
            ElectionMilliseconds = Number(SettingKeys.ElectionTimeout, plain.ElectionMilliseconds),
            WatchProgressInterval = Duration(SettingKeys.WatchProgressInterval, plain.WatchProgressInterval),
            QuotaBackendBytes = LongNumber(SettingKeys.QuotaBackendBytes, plain.QuotaBackendBytes),
            CorruptCheckTime = Duration(SettingKeys.CorruptCheckTime, plain.CorruptCheckTime),
            InitialCorruptCheck = Switch(SettingKeys.InitialCorruptCheck, plain.InitialCorruptCheck),
            CompactHashCheck = Switch(SettingKeys.CompactHashCheck, plain.CompactHashCheck),
            CompactHashCheckTime = Duration(SettingKeys.CompactHashCheckTime, plain.CompactHashCheckTime),
            SnapshotCount = Number(SettingKeys.SnapshotCount, plain.SnapshotCount),
            Engine = plain.Engine with { MemTableBytes = Number(SettingKeys.MemTableBytes, plain.Engine.MemTableBytes) },
            BlockCacheBytes = LongNumber(SettingKeys.BlockCacheBytes, plain.BlockCacheBytes),
            KeyCacheBytes = LongNumber(SettingKeys.KeyCacheBytes, plain.KeyCacheBytes),
            RequestMemoryBytes = LongNumber(SettingKeys.RequestMemoryBytes, plain.RequestMemoryBytes),
            ScrubBytesPerSecond = LongNumber(SettingKeys.ScrubBytesPerSecond, plain.ScrubBytesPerSecond),
            SlowedWriteBytes = LongNumber(SettingKeys.SlowedWriteBytes, plain.SlowedWriteBytes),
            MergeSyncTarget = Duration(SettingKeys.MergeSyncTarget, plain.MergeSyncTarget),
            Wal = plain.Wal with { SegmentBytes = Number(SettingKeys.WalSegmentBytes, plain.Wal.SegmentBytes) },
            AllowPlaintext = Switch(SettingKeys.AllowPlaintext, defaults.AllowPlaintext),
            ClientTls = Tls(TlsSettingKeys.Client),
            PeerTls = Tls(TlsSettingKeys.Peer),
            SelfSignedYears = Number(SettingKeys.SelfSignedCertValidity, plain.SelfSignedYears),
            TlsMinVersion = Text(SettingKeys.TlsMinVersion, plain.TlsMinVersion),
            TlsMaxVersion = Text(SettingKeys.TlsMaxVersion, plain.TlsMaxVersion),
            CipherSuites = List(SettingKeys.CipherSuites),
            Door = Door(plain.Door, defaults),
            Traces = new()
            {
                IsOn = Switch(SettingKeys.EnableTraces, plain.Traces.IsOn),
                Address = Text(SettingKeys.TraceAddress, plain.Traces.Address),
                Service = Text(SettingKeys.TraceServiceName, defaults.TraceService),
                Instance = Text(SettingKeys.TraceInstanceId, name),
                SamplesPerMillion = Number(SettingKeys.TraceSamplingRate, plain.Traces.SamplesPerMillion),
                Headers = Text(SettingKeys.TraceHeaders, plain.Traces.Headers),
            },
            Paths = [.. _raw.Values.Where(r => r.Key.Value == "path" && r.Value.Length > 0).Select(r => (r.Key, r.Value))],
            WrittenAs = _raw.Values.ToImmutableSortedDictionary(r => r.Key.Flag, r => r.WrittenAs, StringComparer.Ordinal),
        };
    }

    private DoorSettings Door(DoorSettings plain, SettingsDefaults defaults) => new()
    {
        MaxRequestBytes = Number(SettingKeys.MaxRequestBytes, plain.MaxRequestBytes),
        MaxTxnOps = Number(SettingKeys.MaxTxnOps, plain.MaxTxnOps),
        AuthToken = Text(SettingKeys.AuthToken, plain.AuthToken),
        AuthTokenSeconds = Number(SettingKeys.AuthTokenTtl, plain.AuthTokenSeconds),
        BcryptCost = Number(SettingKeys.BcryptCost, plain.BcryptCost),
        ProtectMemberList = Switch(SettingKeys.ProtectMemberList, plain.ProtectMemberList),
        MaxConcurrentStreams = LongNumber(SettingKeys.MaxConcurrentStreams, plain.MaxConcurrentStreams),
        KeepAliveInterval = Duration(SettingKeys.KeepAliveInterval, plain.KeepAliveInterval),
        KeepAliveTimeout = Duration(SettingKeys.KeepAliveTimeout, plain.KeepAliveTimeout),
        AutoCompactionMode = Text(SettingKeys.AutoCompactionMode, plain.AutoCompactionMode),
        AutoCompactionRetention = Text(SettingKeys.AutoCompactionRetention, plain.AutoCompactionRetention),
        ListenMetricsUrls = Urls(SettingKeys.ListenMetricsUrls, []),
        ListenClientHttpUrls = Urls(SettingKeys.ListenClientHttpUrls, []),
        ListenAdminUrls = Urls(SettingKeys.ListenAdminUrls, []),
        AdminActions = Switch(SettingKeys.AdminActions, plain.AdminActions),
        Metrics = Text(SettingKeys.Metrics, plain.Metrics),
        Cors = List(SettingKeys.Cors),
        HostWhitelist = List(SettingKeys.HostWhitelist),
        LogLevel = Text(SettingKeys.LogLevel, plain.LogLevel).ToLowerInvariant(), // INFO is a level of etcd's too.
        LogOutputs = _raw.ContainsKey(SettingKeys.LogOutputs.Flag) ? List(SettingKeys.LogOutputs) : plain.LogOutputs,
        LogFormat = Text(SettingKeys.LogFormat, defaults.LogFormat),
    };

    private TlsSettings Tls(TlsSettingKeys keys) => new()
    {
        CertFile = Text(keys.CertFile, ""),
        KeyFile = Text(keys.KeyFile, ""),
        CallerCertFile = keys.CallerCertFile is { } callerCert ? Text(callerCert, "") : "",
        CallerKeyFile = keys.CallerKeyFile is { } callerKey ? Text(callerKey, "") : "",
        TrustedCaFile = Text(keys.TrustedCaFile, ""),
        CertAuth = Switch(keys.CertAuth, false),
        CrlFile = Text(keys.CrlFile, ""),
        AllowedNames = keys.AllowedCn is { } cn ? List(cn) : [],
        AllowedHostnames = List(keys.AllowedHostname),
        Auto = Switch(keys.Auto, false),
    };

    private ImmutableArray<string> List(SettingKey key) =>
        [.. Text(key, "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];

    private static ServerUrl Local(int port) => new($"http://localhost:{port}", "localhost", port);

    // A wildcard is no address to connect to.
    private static ImmutableArray<ServerUrl> Reachable(ImmutableArray<ServerUrl> listen) =>
        [.. listen.Select(u => u.IsWildcard ? u.At(MachineAddress.Find(u.BindAddress!.Address)?.ToString() ?? "localhost", u.Port) : u).DistinctBy(u => u.Text)];

    // Who listens on all addresses, or on several, is where --initial-cluster says.
    private static ImmutableArray<ServerUrl> AdvertisedPeerUrls(string name, ImmutableArray<ServerUrl> listen, ImmutableArray<InitialMember> members)
    {
        ImmutableArray<ServerUrl> own = [.. members.Where(m => m.Name == name).Select(m => m.PeerUrl)];
        bool isHeard = own.All(u => !u.IsWildcard && listen.Any(l => l.Port == u.Port && l.IsTls == u.IsTls && (l.IsWildcard || Equals(l.BindAddress, u.BindAddress))));
        return isHeard && !own.IsEmpty ? own : Reachable(listen);
    }

    private string Text(SettingKey key, string otherwise) => _raw.TryGetValue(key.Flag, out RawSetting raw) ? raw.Value : otherwise;

    private TimeSpan Duration(SettingKey key, TimeSpan otherwise)
    {
        if (!_raw.TryGetValue(key.Flag, out RawSetting raw)) { return otherwise; }
        if (GoDuration.TryParse(raw.Value, out TimeSpan duration)) { return duration; }
        _problems.Add($"{raw.WrittenAs} is '{raw.Value}', which is not a time such as 10m, 1m30s or 500ms.");
        return otherwise;
    }

    private int Number(SettingKey key, int otherwise)
    {
        long number = LongNumber(key, otherwise);
        if (number is >= int.MinValue and <= int.MaxValue) { return (int)number; }
        _problems.Add($"{_raw[key.Flag].WrittenAs} is {number}, which is far out of range.");
        return otherwise;
    }

    private long LongNumber(SettingKey key, long otherwise)
    {
        if (!_raw.TryGetValue(key.Flag, out RawSetting raw)) { return otherwise; }
        if (long.TryParse(raw.Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)) { return number; }
        _problems.Add($"{raw.WrittenAs} is '{raw.Value}', which is not a whole number.");
        return otherwise;
    }

    private bool Switch(SettingKey key, bool otherwise)
    {
        if (!_raw.TryGetValue(key.Flag, out RawSetting raw)) { return otherwise; }
        switch (raw.Value.ToLowerInvariant())
        {
            case "" or "true" or "1" or "yes" or "on": return true;
            case "false" or "0" or "no" or "off": return false;
            default:
                _problems.Add($"{raw.WrittenAs} is '{raw.Value}'; it must be true or false.");
                return otherwise;
        }
    }

    private ImmutableArray<ServerUrl> Urls(SettingKey key, ImmutableArray<ServerUrl> otherwise)
    {
        if (!_raw.TryGetValue(key.Flag, out RawSetting raw) || (raw.Value.Length == 0 && otherwise.IsEmpty)) { return otherwise; }
        ImmutableArray<ServerUrl>.Builder urls = ImmutableArray.CreateBuilder<ServerUrl>();
        foreach (string text in Parts(raw))
        {
            if (ServerUrl.TryParseOwn(text, out ServerUrl? url) is { } problem) { _problems.Add($"{raw.WrittenAs} {problem}."); }
            else { urls.Add(url!); }
        }

        return urls.ToImmutable();
    }

    private ImmutableArray<ReadListen> ReadPorts()
    {
        if (!_raw.TryGetValue(SettingKeys.ReadListen.Flag, out RawSetting raw)) { return []; }
        ImmutableArray<ReadListen>.Builder all = ImmutableArray.CreateBuilder<ReadListen>();
        foreach (string text in Parts(raw))
        {
            if (ReadListen.TryParse(text, out ReadListen? one) is { } problem) { _problems.Add($"{raw.WrittenAs} {problem}."); }
            else { all.Add(one!); }
        }

        return all.ToImmutable();
    }

    private ImmutableArray<KeyspaceListen> KeyspacePorts()
    {
        ImmutableArray<KeyspaceListen>.Builder listens = ImmutableArray.CreateBuilder<KeyspaceListen>();
        foreach (DoorKind kind in DoorTable.Kinds.All)
        {
            if (!_raw.TryGetValue(SettingKeys.KindListens[kind.Name].Flag, out RawSetting own)) { continue; }
            UrlScheme scheme = kind.Schemes[0];
            string url = own.Value.Contains("://", StringComparison.Ordinal) ? own.Value : $"{scheme.Clear}://{own.Value}";
            if (ServerUrl.TryParseOwn(url, [scheme], out ServerUrl? listen) is { } problem) { _problems.Add($"{own.WrittenAs} {problem}."); }
            else { listens.Add(new KeyspaceListen(kind.Name, listen!) { IsMade = true }); }
        }

        return [.. listens, .. OfKeyspaces(SettingKeys.KeyspaceListen)];
    }

    private ImmutableArray<KeyspaceListen> ToldPorts(ImmutableArray<KeyspaceListen> ports)
    {
        ImmutableArray<KeyspaceListen> told = OfKeyspaces(SettingKeys.KeyspaceAdvertise);
        for (int i = 0; i < told.Length; i++)
        {
            if (told.Take(i + 1).Count(told[i].IsLike) <= ports.Count(told[i].IsLike)) { continue; }
            _problems.Add($"{_raw[SettingKeys.KeyspaceAdvertise.Flag].WrittenAs} has '{told[i].Keyspace}={told[i].Url}', but no port listens for it: give --keyspace-listen {told[i].Keyspace}={told[i].Url.SchemeName}://... too.");
        }

        return told;
    }

    private ImmutableArray<KeyspaceListen> OfKeyspaces(SettingKey key)
    {
        if (!_raw.TryGetValue(key.Flag, out RawSetting raw)) { return []; }
        ImmutableArray<KeyspaceListen>.Builder all = ImmutableArray.CreateBuilder<KeyspaceListen>();
        foreach (string text in Parts(raw))
        {
            if (KeyspaceListen.TryParse(text, DoorTable.Schemes, out KeyspaceListen? one) is { } problem) { _problems.Add($"{raw.WrittenAs} {problem}."); }
            else { all.Add(one!); }
        }

        return all.ToImmutable();
    }

    // A list may end in a comma, or have two in a row; without any entry it is a mistake, and its one empty entry says so.
    private static string[] Parts(RawSetting raw) =>
        raw.Value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) is { Length: > 0 } parts ? parts : [""];

    // A member with several URLs is there with each, as etcd's users write it; its id is made of all.
    private ImmutableArray<InitialMember> Members(string token)
    {
        if (!_raw.TryGetValue(SettingKeys.InitialCluster.Flag, out RawSetting raw)) { return []; }
        var entries = new List<(string Name, ServerUrl Url)>();
        bool allReadable = true;
        foreach (string text in Parts(raw))
        {
            int equals = text.IndexOf('=', StringComparison.Ordinal);
            ServerUrl? url = null;
            string? problem = equals < 0
                ? $"has '{text}', which is not name=http://host:port"
                : ServerUrl.TryParseOwn(text[(equals + 1)..].Trim(), out url);
            if (problem is null) { entries.Add((text[..equals].Trim(), url!)); }
            else
            {
                _problems.Add($"{raw.WrittenAs} {problem}.");
                allReadable = false;
            }
        }

        // Members that have not started yet have no names, and are not one member for that.
        return !allReadable ? [] : [.. entries.Select(e => new InitialMember(
            e.Name, e.Url, ClusterIdentity.MemberId(e.Name.Length == 0 ? [e.Url.Text] : entries.Where(o => o.Name == e.Name).Select(o => o.Url.Text), token)))];
    }

    // The id comes from what was written, never from this machine's address: that may be another one tomorrow.
    private ImmutableArray<InitialMember> Alone(string name, ImmutableArray<ServerUrl> advertised, ImmutableArray<ServerUrl> listen, string token)
    {
        IEnumerable<ServerUrl> written = _raw.ContainsKey(SettingKeys.AdvertisePeerUrls.Flag) ? advertised : listen.Select(u => u.IsWildcard ? u.At("localhost", u.Port) : u);
        NodeId id = ClusterIdentity.MemberId(written.Select(u => u.Text), token);
        return [.. advertised.Select(u => new InitialMember(name, u, id))];
    }

    // Levenshtein's distance, given up at a bound.
    private static int Distance(string a, string b, int bound)
    {
        if (Math.Abs(a.Length - b.Length) >= bound) { return bound; }
        int[] row = [.. Enumerable.Range(0, b.Length + 1)];
        for (int i = 1; i <= a.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                int substituted = diagonal + (char.ToLowerInvariant(a[i - 1]) == char.ToLowerInvariant(b[j - 1]) ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(substituted, 1 + Math.Min(row[j], row[j - 1]));
            }
        }

        return row[b.Length];
    }
}
