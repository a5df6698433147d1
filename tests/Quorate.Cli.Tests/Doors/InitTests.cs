using System.Security.Cryptography.X509Certificates;
using Quorate.Host;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Doors;

/// <summary>The files of <c>quorate init</c> and <c>quorate cert renew</c>.</summary>
public sealed class InitTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-init-");

    [Fact]
    public async Task Secrets_are_private_and_no_later_run_replaces_a_file()
    {
        string printed = await RunAsync(0, "init a=one b=two");
        Dictionary<string, string> files = Files();
        string[] secrets = [.. files.Keys.Where(static file => Path.GetExtension(file) is ".key" or ".password")];
        Assert.Equal(11, secrets.Length);
        foreach (string file in secrets)
        {
            Assert.DoesNotContain(files[file].Trim(), printed, StringComparison.Ordinal);
            if (OperatingSystem.IsWindows()) { continue; }
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        }

        Assert.EndsWith(printed, await RunAsync(0, "init a=one b=two"), StringComparison.Ordinal);
        await RunAsync(3, "init a=one b=two c=three");
        await RunAsync(3, "init a=one b=two --hosts balancer");
        await RunAsync(3, "init a=one b=two --audit-dir /audit");
        await RunAsync(3, "init a=one b=two --join");
        await RunAsync(3, "init c=three", "cluster/a");
        await RunAsync(3, "init c=three --join", "other");
        Assert.Equal(files, Files());
    }

    [Fact]
    public async Task Each_member_has_valid_settings_wherever_its_directory_goes()
    {
        await RunAsync(0, "init a=localhost b=127.0.0.1 c=[::1]:3379 d=db.example");
        await RunAsync(0, "init e=localhost --join");
        List<ServerSettings> all = [];
        foreach (char name in "abcde")
        {
            Directory.Move(PathOf($"cluster/{name}"), PathOf($"{name}"));
            List<string> problems = [];
            List<RawSetting> given = JsonSettings.FromFile(PathOf($"{name}/quorate.json"), problems);
            all.Add(SettingsBuilder.Build(SettingsDefaults.Start, problems, given));
            Assert.Empty(problems.Concat(all[^1].Warnings()));
            Assert.All(all[^1].Paths, static one => Assert.True(File.Exists(one.Path), one.Path));
            Assert.All(all[^1].Listeners, static one => Assert.True(one.Url.IsTls));
            Assert.Contains(all[^1].KeyspaceListens, static one => one.Key == SettingKeys.AwsListen);
            Assert.Contains(all[^1].KeyspaceListens, static one => one.Key == SettingKeys.SchemaRegistryListen);
        }

        Assert.Equal([2379, 2479, 3379, 2379, 2579], all.Select(static one => one.ListenClientUrls[0].Port));
        Assert.Equal(all[..4].Select(static one => one.AdvertiseClientUrls[0]), all[4].Join);
        Assert.Distinct(all.Select(static one => File.ReadAllText(one.EncryptionKeyFile)));
        Assert.Single(all.Select(static one => File.ReadAllText(one.BackupKeyFile)).Distinct());
        await File.WriteAllTextAsync(all[0].InitialRootPasswordFile, "\n");
        Assert.Contains("one line", RootPassword.Problem(all[0], out _), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_name_of_a_removed_member_joins_again_at_any_host()
    {
        await RunAsync(0, "init a=one b=two --audit-dir /audit");
        Dictionary<string, string> files = Files();
        Assert.Contains(
            "b.quorate --join https://one:2379", await RunAsync(0, "init b=two --join"), StringComparison.Ordinal);
        Assert.Equal(files, Files());

        Assert.Matches(@"b\.2.quorate.json", await RunAsync(0, "init b=three --join"));
        Assert.Matches(@"(?s)Nothing was changed.*b\.2.quorate.json", await RunAsync(0, "init b=three --join"));
        await RunAsync(0, "init c=four --join");
        Assert.Equal("members.txt", Path.GetFileName(Assert.Single(files.Except(Files())).Key));
        Assert.Equal(("one", "/audit/b.audit.jsonl"), Read("b.2"));
        Assert.Equal(("one three", "/audit/c.audit.jsonl"), Read("c"));

        (string Joins, string AuditLog) Read(string folder)
        {
            List<RawSetting> given = JsonSettings.FromFile(PathOf($"cluster/{folder}/quorate.json"), []);
            ServerSettings settings = SettingsBuilder.Build(SettingsDefaults.Start, [], given);
            return (string.Join(' ', settings.Join.Select(static url => url.Host)), settings.Values["audit-log"]);
        }
    }

    [Fact]
    public async Task The_steps_of_the_manual_rebuild_a_lost_directory()
    {
        await RunAsync(0, "init a=one b=two", "lost");
        await RunAsync(0, "cert ca");
        await File.AppendAllTextAsync(PathOf("cluster/ca.crt"), await File.ReadAllTextAsync(PathOf("lost/a/ca.crt")));
        File.Copy(PathOf("lost/a/root.password"), PathOf("cluster/root.password"));
        File.Copy(PathOf("lost/a/backup.key"), PathOf("cluster/backup.key"));
        await File.WriteAllTextAsync(PathOf("cluster/members.txt"), "a=one\nb=two\n");
        await RunAsync(0, "init c=three --join");

        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.CustomTrustStore.ImportFromPemFile(PathOf("cluster/c/ca.crt"));
        foreach (string member in (string[])["lost/a", "cluster/c"])
        {
            using X509Certificate2 own = X509CertificateLoader.LoadCertificateFromFile(PathOf($"{member}/member.crt"));
            Assert.True(chain.Build(own), member);
        }
    }

    [Fact]
    public async Task A_founder_joins_again_with_its_settings_file()
    {
        await RunAsync(0, "init a=one b=two");
        List<string> problems = [];
        List<RawSetting> file = JsonSettings.FromFile(PathOf("cluster/b/quorate.json"), problems);
        RawSetting[] flags =
            [new(SettingKeys.Join, "one:2379", "--join"), new(SettingKeys.DataDir, PathOf("b"), "--data-dir")];
        Assert.True(MemberSettings.Build(SettingsDefaults.Start, problems, flags, file).Join.Single().IsTls);
        Assert.Empty(problems);

        // The flags that "member replace" prints override a join in turn, but those of a founder do not.
        RawSetting exists = new(SettingKeys.InitialClusterState, "existing", "--initial-cluster-state");
        Assert.Empty(MemberSettings.Build(SettingsDefaults.Start, problems, file.Append(exists), flags).Join);
        Assert.Empty(problems);
        MemberSettings.Build(SettingsDefaults.Start, problems, file, flags);
        Assert.Contains("cannot be combined", Assert.Single(problems), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a=one two")]
    [InlineData("../a=one")]
    [InlineData("a=one A=two")]
    [InlineData("a=")]
    [InlineData("a=0.0.0.0")]
    [InlineData("a=http://one:2379")]
    [InlineData("a=one,b=two")]
    [InlineData("a=one:65000")]
    [InlineData("a=one:2379 b=one:2379")]
    [InlineData("a=one:2379 b=one:2380")]
    [InlineData("a=one --hosts x/y")]
    public async Task Invalid_members_leave_no_file(string members)
    {
        await RunAsync(2, $"init {members}");
        Assert.Empty(_directory.GetFileSystemInfos());
    }

    [Fact]
    public async Task Only_certificates_of_the_same_authority_are_renewed()
    {
        await RunAsync(0, "init a=one --hosts balancer");
        await RunAsync(0, "init a=one", "other");
        (string file, Dictionary<string, string> files) = (PathOf("cluster/a/member.crt"), Files());
        foreach (string wrong in (string[])["other/a/member.crt", "cluster/ca.crt", "cluster/a/member.key", "absent"])
        {
            await RunAsync(3, "cert renew", "cluster", file, PathOf(wrong));
        }

        Assert.Equal(files, Files());
        string link = OperatingSystem.IsWindows() ? file : File.CreateSymbolicLink(PathOf("link"), file).FullName;
        await RunAsync(0, "cert renew --days 800", "cluster", link);
        using var renewed = X509Certificate2.CreateFromPemFile(file, PathOf("cluster/a/member.key"));
        Assert.Equal(800, Math.Round((renewed.NotAfter - renewed.NotBefore).TotalDays));
        Assert.True(renewed.MatchesHostname("one") && renewed.MatchesHostname("balancer"));
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);

    private Dictionary<string, string> Files() =>
        Directory.GetFiles(_directory.FullName, "*", SearchOption.AllDirectories)
            .ToDictionary(static file => file, File.ReadAllText);

    private async Task<string> RunAsync(int code, string command, string directory = "cluster", params string[] files)
    {
        using var output = new StringWriter();
        string[] words = [.. command.Split(' '), .. files, "--dir", PathOf(directory)];
        Assert.True(code == await CommandLine.RunAsync(words, output, output), $"{command}: {output}");
        return output.ToString();
    }
}
