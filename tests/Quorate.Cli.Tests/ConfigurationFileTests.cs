using System.Text;
using Quorate.Fixtures;
using Quorate.Host;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Files and paths as people and their editors write them.</summary>
public sealed class ConfigurationFileTests
{
    // Goal: an editor's choice of Unicode changes nothing, in either kind of file.
    [Theory]
    [InlineData("utf-8", true)]
    [InlineData("utf-16", true)]
    [InlineData("utf-16", false)]
    [InlineData("utf-16BE", true)]
    [InlineData("utf-16BE", false)]
    [InlineData("utf-32", true)]
    public void Any_unicode_is_read(string name, bool hasMark)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] Saved(string text) => [.. hasMark ? encoding.Preamble : [], .. encoding.GetBytes(text)];
        using var directory = new TempDirectory();
        (string json, string yaml) = (Path.Combine(directory.Path, "q.json"), Path.Combine(directory.Path, "q.yml"));
        File.WriteAllBytes(json, Saved("""{ "name": "Jörg" }"""));
        File.WriteAllBytes(yaml, Saved("name: Jörg\n"));
        var problems = new List<string>();
        Assert.Equal("Jörg", Assert.Single(JsonSettings.FromFile(json, problems)).Value);
        Assert.Equal("Jörg", Assert.Single(EtcdConfigFile.Read(yaml).Settings).Value);
        Assert.Empty(problems);
    }

    // Goal: the line is that of the tab, and who takes one file for the other is told.
    [Fact]
    public void What_is_in_no_such_format_is_told()
    {
        var result = new EtcdFlagsResult([], [], [], false, false);
        EtcdConfigFile.ReadText("etcd.yml", "client-transport-security:\n\tcert-file: a\n", result);
        Assert.StartsWith(
            "etcd.yml line 2: the text is not valid YAML", Assert.Single(result.Problems), StringComparison.Ordinal);
        var problems = new List<string>();
        JsonSettings.FromText("etcd.yml", "name: a"u8, problems);
        Assert.Contains("quorate etcd --config-file", Assert.Single(problems), StringComparison.Ordinal);
    }

    // Goal: a code page is not guessed, and no letter is lost silently.
    [Fact]
    public void Another_encoding_is_told_with_its_line()
    {
        Assert.Null(ConfigText.ToUtf8("q.yml", Encoding.Latin1.GetBytes("data-dir: /x\nname: Jörg\n"), out string problem));
        Assert.Equal("q.yml line 2: the text is not valid UTF-8. Save it as UTF-8", problem);
    }

    // Goal: who writes data_dir does not find the data elsewhere; what is merely unknown is as harmless as in etcd.
    [Theory]
    [InlineData("data_dir: /x", "etcd.yml line 1, data_dir is not an etcd setting. Use data-dir.", null)]
    [InlineData(
        "listenClientUrls: http://127.0.0.1:1", null,
        "etcd.yml line 1, listenClientUrls is not an etcd setting and has no effect. Use listen-client-urls.")]
    [InlineData(
        "peer_transport_security: {cert-file: a}", null,
        "etcd.yml line 1, peer_transport_security is not an etcd setting "
        + "and has no effect. Use peer-transport-security.")]
    [InlineData(
        "peer-transport-security: {client_cert_auth: true}", null,
        "etcd.yml line 1, peer-transport-security.client_cert_auth is not an etcd setting "
        + "and has no effect. Use client-cert-auth.")]
    [InlineData(
        "data-dirs: /x", null,
        "etcd.yml line 1, data-dirs is not an etcd setting and has no effect. Did you mean data-dir?")]
    [InlineData("Data-Dir: /x", null, null)]
    public void Another_spelling_in_etcds_file_is_told(string text, string? problem, string? warning)
    {
        var result = new EtcdFlagsResult([], [], [], false, false);
        EtcdConfigFile.ReadText("etcd.yml", text, result);
        Assert.Equal((problem, warning), (result.Problems.SingleOrDefault(), result.Warnings.SingleOrDefault()));
        Assert.Equal(problem is null && warning is null, result.Settings.Count == 1);
    }

    // Goal: each path that is a directory, or that a shell was to expand, is named with the cause, once.
    [Fact]
    public void Paths_that_are_not_what_was_meant_are_told()
    {
        using var directory = new TempDirectory();
        string home = Environment.GetEnvironmentVariable("HOME")!;
        (SettingKey Key, string Value, string Words)[] given =
        [
            (SettingKeys.DataDir, "~/no-such-q", $"Use {home}/no-such-q"),
            (SettingKeys.CertFile, "$HOME/no-such-q.crt", $"Use {home}/no-such-q.crt"),
            (SettingKeys.KeyFile, "/etc/${NO_SUCH_Q}/a.key", "Use the full path"),
            (SettingKeys.PeerTrustedCaFile, directory.Path, "is a directory"),
            (SettingKeys.LogOutputs, $"stderr,{directory.Path}", "is a directory"),
            (SettingKeys.AuthToken, $"jwt,sign-method=HS256,priv-key={directory.Path}", "is a directory"),
            (SettingKeys.ListenClientUrls, "https://127.0.0.1:0", ""),
        ];
        var problems = new List<string>();
        ServerSettings settings = SettingsBuilder.Build(SettingsDefaults.Start, problems, given.Select(g => new RawSetting(g.Key, g.Value, "--" + g.Key.Flag)));
        Assert.Empty(problems);
        string[] found = [.. MachineProbe.Problems(settings).Where(p => !p.StartsWith("--listen", StringComparison.Ordinal))];
        Assert.Equal(given.Length - 1, found.Length);
        Assert.All(given[..^1], g => Assert.Contains(found, p => p.StartsWith("--" + g.Key.Flag, StringComparison.Ordinal) && p.Contains(g.Words, StringComparison.Ordinal)));
    }

    [Fact]
    public void A_directory_is_no_configuration_file()
    {
        using var directory = new TempDirectory();
        var problems = new List<string>();
        Assert.Empty(JsonSettings.FromFile(directory.Path, problems));
        Assert.Contains("is a directory", Assert.Single(problems), StringComparison.Ordinal);
        Assert.Contains("is a directory", Assert.Single(EtcdConfigFile.Read(directory.Path).Problems), StringComparison.Ordinal);
    }

    // Goal: what exists by such a name is meant.
    [Fact]
    public void A_file_with_a_dollar_in_its_name_is_a_file()
    {
        using var directory = new TempDirectory();
        string path = Path.Combine(directory.Path, "a$b");
        Assert.NotNull(PathRules.Objection(path));
        File.WriteAllText(path, "");
        Assert.Null(PathRules.Objection(path));
    }

    // Goal: every verb that takes a path looks at it, as an option and as an argument.
    [Theory]
    [InlineData("snapshot", "status", "~/no-such-q")]
    [InlineData("status", "--cacert=~/no-such-q")]
    [InlineData("restore", "a.db", "--data-dir=~/no-such-q")]
    public async Task Verbs_name_a_path_that_no_shell_expanded(params string[] args)
    {
        var error = new StringWriter();
        Assert.Equal((int)ExitCode.Usage, await CommandLine.RunAsync(args, new StringWriter(), error));
        Assert.Contains("Quorate does not expand ~. Use /", error.ToString(), StringComparison.Ordinal);
    }
}
