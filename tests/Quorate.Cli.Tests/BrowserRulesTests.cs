using Quorate.Doctor;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>etcd's defaults let pages of any site write. Operators are told so where it is true, and nowhere else.</summary>
public class BrowserRulesTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(true, "host-whitelist", "localhost")] // It stops names, not a page that asks localhost itself.
    [InlineData(true, "cors", "*")]
    [InlineData(false, "cors", "http://localhost:3000")]
    [InlineData(false, "listen-client-urls", "https://localhost:2379", "auto-tls", "true")]
    [InlineData(false, "listen-client-http-urls", "https://localhost:2381", "listen-client-urls", "https://localhost:2379", "auto-tls", "true")]
    public void Who_lets_pages_of_any_site_write_hears_of_it(bool isOpen, params string[] settings)
    {
        var problems = new List<string>();
        ServerSettings built = SettingsBuilder.Build(
            SettingsDefaults.Start, problems, settings.Chunk(2).Select(static pair => new RawSetting(SettingKeys.All.Single(key => key.Flag == pair[0]), pair[1], "--" + pair[0])));
        Assert.Empty(problems);
        Assert.Equal(isOpen, BrowserRules.Danger(built) is not null);
        Assert.Equal(isOpen, SettingChecks.Settings(built, []).Any(static finding => finding.Check == "browsers" && finding.Next.Contains("--cors", StringComparison.Ordinal)));
    }

    // Goal: the dashboard's port is off, and guarded like the others.
    [Fact]
    public void The_dashboard_has_a_port_only_if_it_is_given_one()
    {
        Assert.Empty(Build().Settings.Door.ListenAdminUrls);
        Assert.Empty(Build(("listen-admin-urls", "http://localhost:2378")).Problems);
        Assert.Contains(Build(("listen-admin-urls", "http://0.0.0.0:2378")).Problems, static problem => problem.Contains("without encryption", StringComparison.Ordinal));
        Assert.Contains(Build(("listen-admin-urls", "https://localhost:2378")).Problems, static problem => problem.Contains("no certificate", StringComparison.Ordinal));
        Assert.Contains(Build(("listen-admin-urls", "http://localhost:2379")).Problems, static problem => problem.Contains("whose port", StringComparison.Ordinal));
    }

    private static (ServerSettings Settings, List<string> Problems) Build(params (string Flag, string Value)[] given)
    {
        var problems = new List<string>();
        return (SettingsBuilder.Build(SettingsDefaults.Start, problems, given.Select(static one => new RawSetting(SettingKeys.All.Single(key => key.Flag == one.Flag), one.Value, "--" + one.Flag))), problems);
    }
}
