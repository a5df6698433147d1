using System.Collections.Immutable;
using Quorate.Core;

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
    /// <summary>Other commands read or set these. They are not settings of a server.</summary>
    public static readonly ImmutableHashSet<string> OtherVariables =
    [
        "QUORATE_ENDPOINTS", "QUORATE_CONFIG", "QUORATE_CACERT", "QUORATE_CERT", "QUORATE_KEY",
        "QUORATE_INSECURE_SKIP_TLS_VERIFY", "QUORATE_LOCK_KEY", "QUORATE_LOCK_REV", "QUORATE_KEYSPACE", "QUORATE_USER",
        "QUORATE_PASSWORD", "QUORATE_KAFKA_ENDPOINTS", "QUORATE_BENCH_SLOW_LOOPS", Platform.PortableVariable,
    ];

    private readonly SettingReader _read;
    private readonly AddressReader _addresses;

    private SettingsBuilder(Dictionary<string, RawSetting> given, List<string> problems)
    {
        _read = new(given, problems);
        _addresses = new(_read, problems);
    }

    /// <summary>Builds settings from sources, the strongest first: a setting found in one hides it in those that follow.</summary>
    /// <param name="defaults">For what no source has.</param>
    /// <param name="problems">Gets everything that is wrong, <see cref="ServerSettings.Problems"/> included.</param>
    /// <param name="sources">Flags, environment, file.</param>
    public static ServerSettings Build(SettingsDefaults defaults, List<string> problems, params IEnumerable<RawSetting>[] sources)
    {
        var given = new Dictionary<string, RawSetting>(StringComparer.Ordinal);
        foreach (IEnumerable<RawSetting> source in sources)
        {
            // Within one source the last one wins, as on every command line.
            foreach (RawSetting raw in source.Reverse()) { given.TryAdd(raw.Key.Flag, raw); }
        }

        ServerSettings settings = new SettingsBuilder(given, problems).Settings(defaults);
        problems.AddRange(settings.Problems());

        // A script with an unset variable must not turn encryption or the lock off.
        problems.AddRange(given.Values
            .Where(static raw => raw.Value.Length == 0 && NamesKeys(raw.Key))
            .Select(static raw => $"{raw.WrittenAs} is empty. Give it a value, or remove it."));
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
            if (SettingKeys.Find(k => k.Variable == name) is { } key)
            {
                found.Add(new RawSetting(key, value, name));
                continue;
            }

            string hint = Spelling.Hint(name, SettingKeys.All.Select(static k => k.Variable));
            problems.Add(
                $"The environment variable {name} is not a setting."
                + (hint.Length > 0 ? hint : " Unset it, or see 'quorate start --help' for the settings."));
        }

        return found;
    }

    private ServerSettings Settings(SettingsDefaults defaults)
    {
        string name = _read.Text(SettingKeys.Name, "default");
        string token = _read.Text(SettingKeys.InitialClusterToken, defaults.Token);
        (TlsSettings clientTls, TlsSettings peerTls) = (Tls(TlsSettingKeys.Client), Tls(TlsSettingKeys.Peer));

        // An operator who gives certificates must not get an unencrypted listener by leaving out the scheme.
        AddressForm client = AddressForm.Client with { PrefersTls = clientTls.HasFiles || clientTls.Auto };
        AddressForm peer = AddressForm.Peer with { PrefersTls = peerTls.HasFiles || peerTls.Auto };
        ImmutableArray<ServerUrl> listenClient = _addresses.Urls(SettingKeys.ListenClientUrls, client, Local(2379));
        ImmutableArray<ServerUrl> listenPeer = _addresses.Urls(SettingKeys.ListenPeerUrls, peer, Local(2380));
        ImmutableArray<InitialMember> members = Members(listenPeer, token);
        ImmutableArray<ServerUrl> advertisePeer = _addresses.Urls(
            SettingKeys.AdvertisePeerUrls, AddressReader.Like(listenPeer),
            AdvertisedPeerUrls(name, listenPeer, members));
        ImmutableArray<KeyspaceListen> keyspacePorts = _addresses.KeyspaceListens();
        var plain = new ServerSettings();
        return new ServerSettings
        {
            Name = name,
            DataDir = _read.Text(SettingKeys.DataDir, name + defaults.DataDirSuffix),
            ListenClientUrls = listenClient,
            AdvertiseClientUrls = _addresses.Urls(
                SettingKeys.AdvertiseClientUrls, AddressReader.Like(listenClient), Reachable(listenClient)),
            ReadListens = _addresses.ReadListens(client),
            KeyspaceListens = keyspacePorts,
            KeyspaceAdvertises = _addresses.KeyspaceAdvertises(keyspacePorts),
            ListenPeerUrls = listenPeer,
            AdvertisePeerUrls = advertisePeer,
            InitialCluster = _read.Find(SettingKeys.InitialCluster) is null
                ? Alone(name, advertisePeer, listenPeer, token)
                : members,
            Token = token,
            InitialClusterState = _read.Choice(SettingKeys.InitialClusterState, "new"),

            // The password in the file must not travel in plaintext only because an address lacks its scheme.
            Join = _addresses.Urls(
                SettingKeys.Join,
                _read.Find(SettingKeys.InitialRootPasswordFile) is null ? AddressForm.Client : client),
            StatefulSetReplicas = _read.Number(SettingKeys.StatefulSetReplicas, plain.StatefulSetReplicas),
            StatefulSetFormerReplicas =
                _read.Number(SettingKeys.StatefulSetFormerReplicas, plain.StatefulSetFormerReplicas),
            InitialRootPasswordFile = _read.Text(SettingKeys.InitialRootPasswordFile, ""),
            Seed = _read.Text(SettingKeys.Seed, ""),
            EncryptionKeyFile = _read.Text(SettingKeys.EncryptionKeyFile, ""),
            EncryptionKeyCommand = _read.Text(SettingKeys.EncryptionKeyCommand, ""),
            ConfirmIdentity = _read.Text(SettingKeys.ConfirmIdentity, ""),
            ForceNewCluster = _read.Switch(SettingKeys.ForceNewCluster, plain.ForceNewCluster),
            Zone = _read.Text(SettingKeys.Zone, ""),
            Standby = _read.Switch(SettingKeys.Standby, plain.Standby),
            Labels = new(_read.CheckedList(
                SettingKeys.Labels, "",
                static label => MemberLabels.IsValidLabel(label) ? null : $"but {MemberLabels.SyntaxRule}.")),
            MemberWeight = _read.Number(SettingKeys.MemberWeight, plain.MemberWeight),
            ReplaceAfter = _read.Duration(SettingKeys.ReplaceAfter, plain.ReplaceAfter),
            MoveBytesPerSecond = _read.Number(SettingKeys.MoveBytesPerSecond, plain.MoveBytesPerSecond),
            BackupLocations = _read.List(SettingKeys.BackupLocations),
            BackupKeyFile = _read.Text(SettingKeys.BackupKeyFile, ""),
            BackupKeyCommand = _read.Text(SettingKeys.BackupKeyCommand, ""),
            AllowUnencryptedSnapshots =
                _read.Switch(SettingKeys.AllowUnencryptedSnapshots, plain.AllowUnencryptedSnapshots),
            AllowReset = _read.Switch(SettingKeys.AllowReset, plain.AllowReset),
            HeartbeatMilliseconds = _read.Units(SettingKeys.HeartbeatInterval, plain.HeartbeatMilliseconds),
            ElectionMilliseconds = _read.Units(SettingKeys.ElectionTimeout, plain.ElectionMilliseconds),
            WatchProgressInterval = _read.Duration(SettingKeys.WatchProgressInterval, plain.WatchProgressInterval),
            QuotaBackendBytes = _read.Number(SettingKeys.QuotaBackendBytes, plain.QuotaBackendBytes),
            CorruptCheckTime = _read.Duration(SettingKeys.CorruptCheckTime, plain.CorruptCheckTime),
            InitialCorruptCheck = _read.Switch(SettingKeys.InitialCorruptCheck, plain.InitialCorruptCheck),
            CompactHashCheck = _read.Switch(SettingKeys.CompactHashCheck, plain.CompactHashCheck),
            CompactHashCheckTime = _read.Duration(SettingKeys.CompactHashCheckTime, plain.CompactHashCheckTime),
            SnapshotCount = _read.Number(SettingKeys.SnapshotCount, plain.SnapshotCount),
            Engine = plain.Engine with
            {
                MemTableBytes = _read.Number(SettingKeys.MemTableBytes, plain.Engine.MemTableBytes),
            },
            BlockCacheBytes = _read.Number(SettingKeys.BlockCacheBytes, plain.BlockCacheBytes),
            KeyCacheBytes = _read.Number(SettingKeys.KeyCacheBytes, plain.KeyCacheBytes),
            RequestMemoryBytes = _read.Number(SettingKeys.RequestMemoryBytes, plain.RequestMemoryBytes),
            Loops = _read.Number(SettingKeys.Loops, plain.Loops),
            ScrubBytesPerSecond = _read.Number(SettingKeys.ScrubBytesPerSecond, plain.ScrubBytesPerSecond),
            SlowedWriteBytes = _read.Number(SettingKeys.SlowedWriteBytes, plain.SlowedWriteBytes),
            MergeSyncTarget = _read.Duration(SettingKeys.MergeSyncTarget, plain.MergeSyncTarget),
            Wal = plain.Wal with { SegmentBytes = _read.Number(SettingKeys.WalSegmentBytes, plain.Wal.SegmentBytes) },
            AllowPlaintext = _read.Switch(SettingKeys.AllowPlaintext, defaults.AllowPlaintext),
            ClientTls = clientTls,
            PeerTls = peerTls,
            SelfSignedYears = _read.Number(SettingKeys.SelfSignedCertValidity, plain.SelfSignedYears),
            TlsMinVersion = _read.Choice(SettingKeys.TlsMinVersion, plain.TlsMinVersion),
            TlsMaxVersion = _read.Choice(SettingKeys.TlsMaxVersion, plain.TlsMaxVersion),
            CipherSuites = _read.List(SettingKeys.CipherSuites),
            Door = Door(plain.Door, defaults, client),
            Traces = new()
            {
                IsOn = _read.Switch(SettingKeys.EnableTraces, plain.Traces.IsOn),
                Address = _read.Text(SettingKeys.TraceAddress, plain.Traces.Address),
                Service = _read.Text(SettingKeys.TraceServiceName, defaults.TraceService),
                Instance = _read.Text(SettingKeys.TraceInstanceId, name),
                SamplesPerMillion = _read.Number(SettingKeys.TraceSamplingRate, plain.Traces.SamplesPerMillion),
                Headers = _read.Text(SettingKeys.TraceHeaders, plain.Traces.Headers),
            },
            Paths = [.. _read.Given.Where(r => r.Key.Value == "path" && r.Value.Length > 0)
                .Select(r => (r.Key, r.Value))],
            WrittenAs =
                _read.Given.ToImmutableSortedDictionary(r => r.Key.Flag, r => r.WrittenAs, StringComparer.Ordinal),

            // These two come last, when all settings have been read.
            Values = _read.Values.ToImmutableDictionary(),
            AddressWarnings = [.. _addresses.Warnings],
        };
    }

    private DoorSettings Door(DoorSettings plain, SettingsDefaults defaults, AddressForm client) => new()
    {
        MaxRequestBytes = _read.Number(SettingKeys.MaxRequestBytes, plain.MaxRequestBytes),
        MaxTxnOps = _read.Number(SettingKeys.MaxTxnOps, plain.MaxTxnOps),
        AuthToken = _read.Text(SettingKeys.AuthToken, plain.AuthToken),
        AuthTokenSeconds = _read.Units(SettingKeys.AuthTokenTtl, plain.AuthTokenSeconds),
        BcryptCost = _read.Number(SettingKeys.BcryptCost, plain.BcryptCost),
        ProtectMemberList = _read.Switch(SettingKeys.ProtectMemberList, plain.ProtectMemberList),
        MaxConcurrentStreams = _read.Number(SettingKeys.MaxConcurrentStreams, plain.MaxConcurrentStreams),
        KeepAliveInterval = _read.Duration(SettingKeys.KeepAliveInterval, plain.KeepAliveInterval),
        KeepAliveTimeout = _read.Duration(SettingKeys.KeepAliveTimeout, plain.KeepAliveTimeout),
        AutoCompactionMode = _read.Choice(SettingKeys.AutoCompactionMode, plain.AutoCompactionMode),
        AutoCompactionRetention = _read.Text(SettingKeys.AutoCompactionRetention, plain.AutoCompactionRetention),
        ListenMetricsUrls = _addresses.Urls(SettingKeys.ListenMetricsUrls, AddressForm.Metrics),
        ListenClientHttpUrls = _addresses.Urls(SettingKeys.ListenClientHttpUrls, client),
        ListenAdminUrls = _addresses.Urls(
            SettingKeys.ListenAdminUrls, AddressForm.Dashboard with { PrefersTls = client.PrefersTls }),
        AdminActions = _read.Switch(SettingKeys.AdminActions, plain.AdminActions),
        Metrics = _read.Choice(SettingKeys.Metrics, plain.Metrics),
        Cors = _read.List(SettingKeys.Cors),
        HostWhitelist = _read.List(SettingKeys.HostWhitelist),
        OfKinds = SettingKeys.OfKinds.ToImmutableDictionary(
            static one => one.Key.Flag, one => _read.CheckedList(one.Key, one.Setting.Default, one.Setting.ProblemOf)),
        LogLevel = _read.Choice(SettingKeys.LogLevel, plain.LogLevel, LogLevelOf),
        LogOutputs = _read.List(SettingKeys.LogOutputs, string.Join(',', plain.LogOutputs)),
        LogFormat = _read.Choice(SettingKeys.LogFormat, defaults.LogFormat),
        AuditLog = _read.Text(SettingKeys.AuditLog, "") is var audit and not "none" ? audit : "",
        AuditData = _read.List(SettingKeys.AuditData) is var audited and not ["none"] ? audited : [],
    };

    private static bool NamesKeys(SettingKey key) =>
        key == SettingKeys.EncryptionKeyFile || key == SettingKeys.EncryptionKeyCommand
        || key == SettingKeys.BackupKeyFile || key == SettingKeys.BackupKeyCommand
        || key == SettingKeys.InitialRootPasswordFile;

    private TlsSettings Tls(TlsSettingKeys keys) => new()
    {
        CertFile = _read.Text(keys.CertFile, ""),
        KeyFile = _read.Text(keys.KeyFile, ""),
        CallerCertFile = keys.CallerCertFile is { } callerCert ? _read.Text(callerCert, "") : "",
        CallerKeyFile = keys.CallerKeyFile is { } callerKey ? _read.Text(callerKey, "") : "",
        TrustedCaFile = _read.Text(keys.TrustedCaFile, ""),
        CertAuth = _read.Switch(keys.CertAuth, false),
        CrlFile = _read.Text(keys.CrlFile, ""),
        AllowedNames = keys.AllowedCn is { } cn ? _read.List(cn) : [],
        AllowedHostnames = _read.List(keys.AllowedHostname),
        Auto = _read.Switch(keys.Auto, false),
    };

    // etcd's level for each of the names that .NET uses.
    private static string LogLevelOf(string text) => text.ToLowerInvariant() switch
    {
        "trace" => "debug",
        "information" => "info",
        "warning" => "warn",
        "critical" => "fatal",
        var level => level,
    };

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

    // A member with several URLs is listed once with each, as in etcd. Its ID is computed from all of them.
    private ImmutableArray<InitialMember> Members(ImmutableArray<ServerUrl> listen, string token)
    {
        ImmutableArray<NamedUrl> entries =
            _addresses.Members(AddressForm.Peer with { PrefersTls = listen.Any(static url => url.IsTls) });
        return [.. entries.Select(e => new InitialMember(e.Name, e.Url, ClusterIdentity.MemberId(UrlsOf(e), token)))];

        // Members that have not started yet have no names, and are still separate members.
        IEnumerable<string> UrlsOf(NamedUrl entry) => entry.Name.Length == 0
            ? [entry.Url.Text]
            : entries.Where(other => other.Name == entry.Name).Select(static other => other.Url.Text);
    }

    // The id comes from what was written, never from this machine's address: that may be another one tomorrow.
    private ImmutableArray<InitialMember> Alone(string name, ImmutableArray<ServerUrl> advertised, ImmutableArray<ServerUrl> listen, string token)
    {
        IEnumerable<ServerUrl> written = _read.Find(SettingKeys.AdvertisePeerUrls) is null
            ? listen.Select(u => u.IsWildcard ? u.At("localhost", u.Port) : u)
            : advertised;
        NodeId id = ClusterIdentity.MemberId(written.Select(u => u.Text), token);
        return [.. advertised.Select(u => new InitialMember(name, u, id))];
    }
}
