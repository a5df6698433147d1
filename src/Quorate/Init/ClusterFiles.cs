using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Quorate.Certs;
using Quorate.Cli;
using Quorate.Node.Tls;
using Quorate.Settings;

namespace Quorate.Init;

/// <summary>
/// The directory that <c>init</c> fills: the cluster's secrets, and one directory with all that each member needs. No
/// file is ever replaced. The list of members is written last, so it names only complete directories.
/// </summary>
internal sealed class ClusterFiles(string root)
{
    public const string Authority = "ca.crt";
    public const string AuthorityKey = "ca.key";
    public const string Password = "root.password";
    public const string BackupKey = "backup.key";
    public const string Config = "quorate.json";
    public const string Certificate = "member.crt";

    private const string CertificateKey = "member.key";
    private const string MasterKey = "master.key";
    private const string MemberList = "members.txt";
    private const string AuditSuffix = ".audit.jsonl";

    private static readonly (SettingKey Key, string File)[] Paths =
    [
        (TlsSettingKeys.Client.CertFile, Certificate), (TlsSettingKeys.Client.KeyFile, CertificateKey),
        (TlsSettingKeys.Peer.CertFile, Certificate), (TlsSettingKeys.Peer.KeyFile, CertificateKey),
        (TlsSettingKeys.Peer.TrustedCaFile, Authority), (SettingKeys.InitialRootPasswordFile, Password),
        (SettingKeys.EncryptionKeyFile, MasterKey), (SettingKeys.BackupKeyFile, BackupKey),
    ];

    public string Root => root;

    /// <summary>The directory for the audit log on each member's host; null if the operator has named none.</summary>
    public string? AuditDirectory { get; init; }

    public string PathOf(params string[] names) => Path.Combine([root, .. names]);

    /// <summary>The members that have been prepared, in their order. A name may have been used again.</summary>
    public PlannedMember[] ReadMembers() => File.Exists(PathOf(MemberList))
        ? [.. File.ReadLines(PathOf(MemberList)).Where(static line => line.Length > 0)
            .Select(static line => PlannedMember.Parse(line, []))]
        : [];

    /// <summary>The last member that was prepared under each name.</summary>
    public PlannedMember[] CurrentMembers() =>
        [.. ReadMembers().GroupBy(static one => one.Name).Select(static same => same.Last())];

    /// <summary>The directory of a member that has been prepared.</summary>
    public string FolderOf(PlannedMember member) =>
        FolderOf(member.Name, Array.LastIndexOf(Namesakes(member), member));

    /// <summary>A setting of a prepared member. It is empty if it is not set, and null if the file is gone.</summary>
    public string? SettingOf(PlannedMember member, SettingKey key)
    {
        string file = PathOf(FolderOf(member), Config);
        return File.Exists(file)
            ? JsonSettings.FromFile(file, problems: []).Where(raw => raw.Key == key).Select(static raw => raw.Value)
                .FirstOrDefault("")
            : null;
    }

    /// <summary>Creates the secrets of a new cluster and the directories of its founders.</summary>
    public void Found(PlannedMember[] founders, string[] hosts)
    {
        DemandEmpty(root);
        CreateDirectory(root);
        CertificatePem authority = CertificateMaker.Authority(
            $"quorate CA {RandomNumberGenerator.GetHexString(8, lowercase: true)}", DateTimeOffset.UtcNow,
            TimeSpan.FromDays(CertCommand.AuthorityDays));
        Write(authority.Key, AuthorityKey);
        Write(authority.Certificate, Authority);
        Write(RandomNumberGenerator.GetHexString(40, lowercase: true) + "\n", Password);
        Write(NewKey(), BackupKey);
        Add(founders, hosts, SettingKeys.InitialCluster, founders.Select(static one => $"{one.Name}={one.Peer}"));
    }

    /// <summary>Creates the directories of members that will join the running cluster.</summary>
    public void Join(PlannedMember[] members, string[] hosts, IEnumerable<PlannedMember> others) =>
        Add(members, hosts, SettingKeys.Join, others.Select(static one => one.Client.Text));

    /// <summary>True if a prepared member's files are still here, and lack a host or the audit log.</summary>
    public bool Differs(PlannedMember member, string[] hosts)
    {
        if (AuditDirectory is not null && SettingOf(member, SettingKeys.AuditLog) is { } log
            && log != AuditLogOf(member, AuditDirectory))
        {
            return true;
        }

        string file = PathOf(FolderOf(member), Certificate);
        if (!File.Exists(file)) { return false; }
        using X509Certificate2 certificate = X509CertificateLoader.LoadCertificateFromFile(file);
        return !hosts.All(host => certificate.MatchesHostname(host.Replace('*', 'x'), allowCommonName: false));
    }

    // The earlier directory stays, because only its master key opens the earlier member's data. No name has a dot.
    private static string FolderOf(string name, int earlier) => earlier == 0 ? name : $"{name}.{earlier + 1}";

    private static string AuditLogOf(PlannedMember member, string directory) =>
        $"{directory.TrimEnd('/')}/{member.Name}{AuditSuffix}";

    private static string NewKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)) + "\n";

    private static void DemandEmpty(string path)
    {
        if (!File.Exists(path) && !(Directory.Exists(path) && Directory.EnumerateFileSystemEntries(path).Any()))
        {
            return;
        }

        throw new CliException(
            ExitCode.Precondition,
            $"{path} is not an empty directory, so nothing was changed. Choose another name, or delete it if an "
            + "interrupted 'quorate init' has left it.");
    }

    private static void CreateDirectory(string path)
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        if (Platform.IsWindows) { Directory.CreateDirectory(path); }
        else { Directory.CreateDirectory(path, OwnerOnly); }
    }

    private PlannedMember[] Namesakes(PlannedMember member) => [.. ReadMembers().Where(one => one.Name == member.Name)];

    private string NextFolderOf(PlannedMember member) => FolderOf(member.Name, Namesakes(member).Length);

    // A member without an audit log would leave a gap in that of the cluster.
    private string? InheritedAuditLog(PlannedMember member) => CurrentMembers()
        .Select(other => SettingOf(other, SettingKeys.AuditLog) switch
        {
            "stdout" => "stdout",
            "stderr" => "stderr",
            [_, ..] file => file[..(file.LastIndexOf('/') + 1)] + member.Name + AuditSuffix,
            _ => null,
        })
        .FirstOrDefault(static log => log is not null);

    private void Add(PlannedMember[] members, string[] hosts, SettingKey entry, IEnumerable<string> addresses)
    {
        foreach (PlannedMember member in members) { DemandEmpty(PathOf(NextFolderOf(member))); }
        Dictionary<string, string> shared = ((string[])[Authority, Password, BackupKey])
            .ToDictionary(static name => name, name => File.ReadAllText(PathOf(name)));
        (X509Certificate2 authority, _) = TlsFiles.ReadPair(PathOf(Authority), PathOf(AuthorityKey));
        using (authority)
        {
            foreach (PlannedMember member in members)
            {
                CertificatePem pair = CertificateMaker.Issue(
                    authority, member.Name, [.. hosts.Prepend(member.Client.Host).Distinct()], DateTimeOffset.UtcNow,
                    TimeSpan.FromDays(CertCommand.CertificateDays));
                JsonObject settings = member.Settings();
                settings[entry.Json] = string.Join(',', addresses);
                foreach ((SettingKey key, string file) in Paths) { settings[key.Json] = JsonSettings.Here + file; }
                settings[TlsSettingKeys.Peer.CertAuth.Json] = true;
                settings[SettingKeys.ProtectMemberList.Json] = true;
                string? log = AuditDirectory is null ? InheritedAuditLog(member) : AuditLogOf(member, AuditDirectory);
                if (log is not null) { settings[SettingKeys.AuditLog.Json] = log; }

                string folder = NextFolderOf(member);
                CreateDirectory(PathOf(folder));
                foreach ((string name, string text) in shared) { Write(text, folder, name); }
                Write(pair.Key, folder, CertificateKey);
                Write(pair.Certificate, folder, Certificate);
                Write(NewKey(), folder, MasterKey);
                Write($"{settings}\n", folder, Config);
            }
        }

        File.AppendAllLines(PathOf(MemberList), members.Select(static member => $"{member}"));
    }

    private void Write(string text, params string[] names) => CertificateFiles.Write(
        PathOf(names), text,
        names[^1] is Authority or Certificate or Config ? CertificateFiles.CertificateMode : CertificateFiles.KeyMode);
}
