using System.Collections.Immutable;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>What became of a command line or environment written for etcd.</summary>
/// <param name="Settings">Values for our settings, named as written.</param>
/// <param name="Warnings">Flags that were accepted and do nothing here.</param>
/// <param name="Problems">Flags that cannot be honoured. In etcd's words where etcd has some.</param>
/// <param name="WantsHelp">-h or --help.</param>
/// <param name="WantsVersion">--version.</param>
internal sealed record EtcdFlagsResult(
    List<RawSetting> Settings, List<string> Warnings, List<string> Problems, bool WantsHelp, bool WantsVersion);

/// <summary>
/// etcd's own flags. Go's rules: one dash or two, <c>--flag=value</c> or <c>--flag value</c>, switches only as <c>--flag</c>
/// or <c>--flag=false</c>. To support one more: a line in one of the tables.
/// </summary>
internal static class EtcdFlags
{
    /// <summary>etcd's flags that are settings of ours under the same name, and some that etcd lacks.</summary>
    public static readonly ImmutableArray<SettingKey> Supported =
    [
        SettingKeys.Name, SettingKeys.DataDir, SettingKeys.ListenClientUrls, SettingKeys.AdvertiseClientUrls,
        SettingKeys.ListenPeerUrls, SettingKeys.AdvertisePeerUrls, SettingKeys.InitialCluster,
        SettingKeys.InitialClusterToken, SettingKeys.InitialClusterState, SettingKeys.SnapshotCount,
        SettingKeys.HeartbeatInterval, SettingKeys.ElectionTimeout, SettingKeys.WatchProgressInterval, SettingKeys.QuotaBackendBytes,
        SettingKeys.CorruptCheckTime, SettingKeys.CompactHashCheckTime, SettingKeys.ConfirmIdentity,
        SettingKeys.ForceNewCluster,
        SettingKeys.CertFile, SettingKeys.KeyFile, SettingKeys.TrustedCaFile, SettingKeys.ClientCertAuth,
        SettingKeys.ClientCrlFile, SettingKeys.ClientCertAllowedHostname, SettingKeys.AutoTls,
        SettingKeys.PeerCertFile, SettingKeys.PeerKeyFile, SettingKeys.PeerClientCertFile,
        SettingKeys.PeerClientKeyFile, SettingKeys.PeerTrustedCaFile, SettingKeys.PeerClientCertAuth,
        SettingKeys.PeerCrlFile, SettingKeys.PeerCertAllowedCn, SettingKeys.PeerCertAllowedHostname,
        SettingKeys.PeerAutoTls, SettingKeys.SelfSignedCertValidity, SettingKeys.TlsMinVersion,
        SettingKeys.TlsMaxVersion, SettingKeys.CipherSuites,
        SettingKeys.AuthToken, SettingKeys.AuthTokenTtl, SettingKeys.BcryptCost, SettingKeys.ProtectMemberList,
        SettingKeys.MaxRequestBytes, SettingKeys.MaxTxnOps, SettingKeys.MaxConcurrentStreams,
        SettingKeys.KeepAliveInterval, SettingKeys.KeepAliveTimeout, SettingKeys.AutoCompactionMode,
        SettingKeys.AutoCompactionRetention, SettingKeys.ListenMetricsUrls, SettingKeys.ListenClientHttpUrls,
        SettingKeys.Metrics, SettingKeys.Cors, SettingKeys.HostWhitelist,
        SettingKeys.LogLevel, SettingKeys.LogOutputs, SettingKeys.LogFormat, SettingKeys.AuditLog,
        SettingKeys.AuditData,
        SettingKeys.EnableTraces, SettingKeys.TraceAddress, SettingKeys.TraceServiceName, SettingKeys.TraceInstanceId,
        SettingKeys.TraceSamplingRate, SettingKeys.ListenAdminUrls, SettingKeys.AdminActions,
        SettingKeys.EncryptionKeyFile, SettingKeys.EncryptionKeyCommand, SettingKeys.AllowUnencryptedSnapshots,
    ];

    /// <summary>Other names of etcd's for settings of ours: what was called "experimental" once, or is a feature gate by now.</summary>
    public static readonly ImmutableSortedDictionary<string, SettingKey> Renamed = new Dictionary<string, SettingKey>
    {
        ["experimental-watch-progress-notify-interval"] = SettingKeys.WatchProgressInterval,
        ["experimental-corrupt-check-time"] = SettingKeys.CorruptCheckTime,
        ["experimental-initial-corrupt-check"] = SettingKeys.InitialCorruptCheck,
        ["experimental-compact-hash-check-enabled"] = SettingKeys.CompactHashCheck,
        ["experimental-compact-hash-check-time"] = SettingKeys.CompactHashCheckTime,
        ["experimental-enable-distributed-tracing"] = SettingKeys.EnableTraces,
        ["experimental-distributed-tracing-address"] = SettingKeys.TraceAddress,
        ["experimental-distributed-tracing-service-name"] = SettingKeys.TraceServiceName,
        ["experimental-distributed-tracing-instance-id"] = SettingKeys.TraceInstanceId,
        ["experimental-distributed-tracing-sampling-rate"] = SettingKeys.TraceSamplingRate,
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>Flags that are read here: what they hold is judged by their own rules.</summary>
    public static readonly ImmutableArray<string> Special = ["config-file", "feature-gates", "version"];

    /// <summary>Flags that change nothing here, and why. A switch has a true in front.</summary>
    public static readonly ImmutableSortedDictionary<string, (bool IsSwitch, string Why)> Pointless =
        new Dictionary<string, (bool, string)>
        {
            // The log and the store are not etcd's.
            ["max-snapshots"] = (false, "old files are removed when they are no longer needed"),
            ["max-wals"] = (false, "old segments are recycled when they are no longer needed"),
            ["snapshot-catchup-entries"] = (false, "the log for lagging followers is limited by size"),
            ["experimental-snapshot-catchup-entries"] = (false, "the log for lagging followers is limited by size"),
            ["backend-batch-interval"] = (false, "there is no separate backend database"),
            ["backend-batch-limit"] = (false, "there is no separate backend database"),
            ["backend-bbolt-freelist-type"] = (false, "the store is not bbolt"),
            ["experimental-backend-bbolt-freelist-type"] = (false, "the store is not bbolt"),
            ["bootstrap-defrag-threshold-megabytes"] = (false, "there is nothing to defragment"),
            ["experimental-bootstrap-defrag-threshold-megabytes"] = (false, "there is nothing to defragment"),
            ["experimental-stop-grpc-service-on-defrag"] = (true, "defragmentation does not block requests"),
            ["memory-mlock"] = (true, "the store is not mapped into memory"),
            ["experimental-memory-mlock"] = (true, "the store is not mapped into memory"),
            ["compaction-batch-limit"] = (false, "table merges remove compacted revisions"),
            ["experimental-compaction-batch-limit"] = (false, "table merges remove compacted revisions"),
            ["compaction-sleep-interval"] = (false, "table merges remove compacted revisions"),
            ["experimental-compaction-sleep-interval"] = (false, "table merges remove compacted revisions"),
            ["experimental-txn-mode-write-with-shared-buffer"] = (true, "transactions have no separate read buffer"),
            // Always on.
            ["enable-grpc-gateway"] = (true, "the JSON gateway is always on"),
            ["client-cert-file"] = (false, "a member does not connect to its own client port"),
            ["client-key-file"] = (false, "a member does not connect to its own client port"),
            ["pre-vote"] = (true, "pre-vote is always enabled"),
            ["strict-reconfig-check"] = (true, "unsafe membership changes are always refused"),
            ["initial-election-tick-advance"] = (true, "the first election is not delayed"),
            ["experimental-enable-lease-checkpoint"] = (true, "lease TTLs are always replicated"),
            ["experimental-enable-lease-checkpoint-persist"] = (true, "lease TTLs are always replicated"),
            // Limits that there are none of here.
            ["grpc-keepalive-min-time"] = (false, "the server does not limit the rate of pings"),
            ["max-learners"] = (false, "the number of learners is not limited"),
            ["raft-read-timeout"] = (false, "peer connections have their own timeouts"),
            ["raft-write-timeout"] = (false, "peer connections have their own timeouts"),
            ["downgrade-check-time"] = (false, "etcd's downgrades do not apply"),
            ["next-cluster-version-compatible"] = (true, "etcd's downgrades do not apply"),
            ["experimental-downgrade-check-time"] = (false, "etcd's downgrades do not apply"),
            ["socket-reuse-port"] = (true, "ports are not shared"),
            ["socket-reuse-address"] = (true, "addresses are reused"),
            ["experimental-peer-skip-client-san-verification"] =
                (true, "a peer's certificate is verified against its URL, not its source address"),
            ["peer-skip-client-san-verification"] =
                (true, "a peer's certificate is verified against its URL, not its source address"),
            // Log, profiles.
            ["logger"] = (false, "there is one logger; use --log-format to choose its format"),
            ["log-output"] = (false, "use --log-outputs"),
            ["log-package-levels"] = (false, "use --log-level"),
            ["debug"] = (true, "use --log-level=debug"),
            ["log-rotation-config-json"] = (false, "files are not rotated"),
            ["warning-apply-duration"] = (false, "slow requests are not logged"),
            ["experimental-warning-apply-duration"] = (false, "slow requests are not logged"),
            ["warning-unary-request-duration"] =
                (false, "slow requests are not logged; --metrics extensive records all latencies"),
            ["experimental-warning-unary-request-duration"] =
                (false, "slow requests are not logged; --metrics extensive records all latencies"),
            ["enable-pprof"] = (true, "use dotnet-counters and dotnet-trace for profiling"),
            // The v2 API, and the ways to find members that are refused below.
            ["enable-v2"] = (true, "there is no v2 API"),
            ["experimental-enable-v2v3"] = (false, "there is no v2 API"),
            ["v2-deprecation"] = (false, "there is no v2 store"),
            ["proxy-failure-wait"] = (false, "there is no proxy mode"),
            ["proxy-refresh-interval"] = (false, "there is no proxy mode"),
            ["proxy-dial-timeout"] = (false, "there is no proxy mode"),
            ["proxy-write-timeout"] = (false, "there is no proxy mode"),
            ["proxy-read-timeout"] = (false, "there is no proxy mode"),
            ["discovery-fallback"] = (false, "discovery is not supported"),
            ["discovery-proxy"] = (false, "discovery is not supported"),
            ["discovery-srv-name"] = (false, "discovery is not supported"),
            ["discovery-token"] = (false, "discovery is not supported"),
            ["discovery-dial-timeout"] = (false, "discovery is not supported"),
            ["discovery-request-timeout"] = (false, "discovery is not supported"),
            ["discovery-keepalive-time"] = (false, "discovery is not supported"),
            ["discovery-keepalive-timeout"] = (false, "discovery is not supported"),
            ["discovery-insecure-transport"] = (true, "discovery is not supported"),
            ["discovery-insecure-skip-tls-verify"] = (true, "discovery is not supported"),
            ["discovery-cert"] = (false, "discovery is not supported"),
            ["discovery-key"] = (false, "discovery is not supported"),
            ["discovery-cacert"] = (false, "discovery is not supported"),
            ["discovery-user"] = (false, "discovery is not supported"),
            ["discovery-password"] = (false, "discovery is not supported"),
        }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>Flags whose silence would hurt: they change who may connect, or what is kept. Refused with the reason.</summary>
    public static readonly ImmutableSortedDictionary<string, (bool IsSwitch, string Why)> Refused =
        new Dictionary<string, (bool, string)>
        {
            ["ca-file"] = (false, "use --trusted-ca-file"),
            ["peer-ca-file"] = (false, "use --peer-trusted-ca-file"),
            ["discovery"] = (false, "list the members in --initial-cluster"),
            ["discovery-srv"] = (false, "list the members in --initial-cluster"),
            ["discovery-endpoints"] = (false, "list the members in --initial-cluster"),
            ["proxy"] = (false, "there is no proxy mode; connect clients to the members"),
            ["wal-dir"] = (false, "the WAL is always stored in --data-dir"),
            ["enable-log-rotation"] = (true, "use logrotate with copytruncate"),
            ["unsafe-no-fsync"] = (true, "every acknowledged write is flushed to disk"),
        }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    // A documented default, written out: it asks for nothing.
    private static readonly ImmutableArray<string> Harmless = ["", "false", "off"];

    /// <summary>Reads the arguments after the verb, and <c>ETCD_*</c>; flags win. With a configuration file nothing else counts (etcd).</summary>
    public static EtcdFlagsResult Parse(IReadOnlyList<string> args, IReadOnlyDictionary<string, string> environment)
    {
        var result = new EtcdFlagsResult([], [], [], false, false);
        ReadEnvironment(environment, result);
        string file = environment.GetValueOrDefault("ETCD_CONFIG_FILE", "");
        for (int i = 0; i < args.Count; i++)
        {
            string arg = args[i];
            string body = arg.StartsWith("--", StringComparison.Ordinal) ? arg[2..] : arg.StartsWith('-') ? arg[1..] : "";
            if (body.Length == 0)
            {
                result.Problems.Add(arg is "gateway" or "grpc-proxy"
                    ? $"'etcd {arg}' is not supported: connect clients directly to the members"
                    : HiddenProblem(args, i) ?? $"'{arg}' is not a valid flag");
                return result;
            }

            int equals = body.IndexOf('=', StringComparison.Ordinal);
            string name = equals < 0 ? body : body[..equals];
            string? value = equals < 0 ? null : body[(equals + 1)..];
            if (name is "h" or "help") { return result with { WantsHelp = true }; }
            if (name == "version") { return result with { WantsVersion = true }; }
            if (!Knows(name))
            {
                // The rest cannot be told apart from values any more; Go's flag package stops here too.
                result.Problems.Add(HiddenProblem(args, i) ?? $"flag provided but not defined: -{name}");
                return result;
            }

            if (value is null && !IsSwitch(name))
            {
                if (i + 1 == args.Count)
                {
                    result.Problems.Add($"flag needs an argument: -{name}");
                    return result;
                }

                value = args[++i];
            }

            if (name == "config-file") { file = value!; }
            else { Take(name, value ?? "true", "--" + name, result); }
        }

        if (file.Length == 0 || result.Problems.Exists(IsOfTheLine)) { return result; }
        EtcdFlagsResult read = EtcdConfigFile.Read(file);

        // To ignore a master key would store the data in plaintext.
        read.Settings.InsertRange(0, result.Settings.Where(static raw => NamesMasterKey(raw.Key)));
        read.Warnings.AddRange(result.Settings.Where(static raw => !NamesMasterKey(raw.Key)).Select(
            static raw => $"{raw.WrittenAs} has no effect: --config-file replaces flags and variables, as in etcd"));
        return read;
    }

    /// <summary>The names in all tables.</summary>
    public static IEnumerable<string> All => Supported.Select(k => k.Flag).Concat(Renamed.Keys).Concat(Special).Concat(Pointless.Keys).Concat(Refused.Keys);

    /// <summary>True for a flag of etcd, one of any of the tables.</summary>
    public static bool Knows(string flag) =>
        Setting(flag) is not null || Special.Contains(flag) || Pointless.ContainsKey(flag) || Refused.ContainsKey(flag);

    /// <summary>Our setting of that name, or null.</summary>
    public static SettingKey? Setting(string flag) =>
        Renamed.GetValueOrDefault(flag) ?? Supported.FirstOrDefault(k => k.Flag == flag);

    /// <summary>Takes one value, from wherever it was written.</summary>
    public static void Take(string flag, string value, string writtenAs, EtcdFlagsResult result)
    {
        SettingKey? key = Setting(flag);
        if (key is not null)
        {
            result.Settings.Add(new RawSetting(key, value, writtenAs));
        }
        else if (flag == "feature-gates")
        {
            FeatureGates.Take(value, writtenAs, result);
        }
        else if (Pointless.TryGetValue(flag, out (bool IsSwitch, string Why) pointless))
        {
            result.Warnings.Add($"{writtenAs} has no effect: {pointless.Why}");
        }
        else if (Refused.TryGetValue(flag, out (bool IsSwitch, string Why) refused) && !Harmless.Contains(value))
        {
            result.Problems.Add($"{writtenAs} is not supported: {refused.Why}");
        }
    }

    private static void ReadEnvironment(IReadOnlyDictionary<string, string> environment, EtcdFlagsResult result)
    {
        // The offline commands read these variables, so an operator sets them for the member too.
        foreach (SettingKey key in Supported.Where(NamesMasterKey))
        {
            if (environment.TryGetValue(key.Variable, out string? own)) { Take(key.Flag, own, key.Variable, result); }
        }

        foreach ((string variable, string value) in environment.OrderBy(e => e.Key, StringComparer.Ordinal))
        {
            if (!variable.StartsWith("ETCD_", StringComparison.Ordinal)) { continue; }
            if (LinkVariables.IsLink(variable, environment)) { continue; }
            string flag = variable["ETCD_".Length..].ToLowerInvariant().Replace('_', '-');
            if (value.Length == 0 && !NamesMasterKey(Setting(flag))) { continue; }
            if (flag is "unsupported-arch" or "config-file") { continue; }
            if (Knows(flag)) { Take(flag, value, variable, result); }
            else { result.Warnings.Add($"unrecognized environment variable {variable}"); } // Its value may be a password: images of others have ETCD_ROOT_PASSWORD.
        }
    }

    private static bool NamesMasterKey(SettingKey? key) =>
        key == SettingKeys.EncryptionKeyFile || key == SettingKeys.EncryptionKeyCommand;

    // The rest of an unquoted key command may hold a token.
    private static string? HiddenProblem(IReadOnlyList<string> args, int index) =>
        args.Take(index).Any(static arg => arg.Split('=')[0].EndsWith("-key-command", StringComparison.Ordinal))
            ? $"flag or argument {index + 1} is not valid. It is not shown, because it may be part of a key command; "
                + "put that command in quotes"
            : null;

    // Go's flag package has given up before any file is read.
    private static bool IsOfTheLine(string problem) =>
        problem.StartsWith("flag ", StringComparison.Ordinal) || problem.EndsWith(" is not a valid flag", StringComparison.Ordinal);

    private static bool IsSwitch(string flag) =>
        Setting(flag) is { } key ? key.IsSwitch
        : (Pointless.TryGetValue(flag, out (bool IsSwitch, string Why) entry) || Refused.TryGetValue(flag, out entry)) && entry.IsSwitch;
}
