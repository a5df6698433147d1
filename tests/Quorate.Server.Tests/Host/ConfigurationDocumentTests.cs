using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Host;

/// <summary>The configuration reference and the table of settings that it is generated from.</summary>
public sealed partial class ConfigurationDocumentTests
{
    // To bring the page up to date, run this with QUORATE_WRITE_DOCS=1.
    [Fact]
    public void The_reference_is_generated_from_the_table_of_settings()
    {
        string page = Repository.Path("docs", "operations", "configuration.md");
        string text = File.ReadAllText(page);
        int reference = text.IndexOf("\n## Reference\n", StringComparison.Ordinal);
        string expected = text[..text.IndexOf("\n### ", reference, StringComparison.Ordinal)]
            + string.Concat(SettingKeys.Groups.Select(Table));
        if (Environment.GetEnvironmentVariable("QUORATE_WRITE_DOCS") == "1") { File.WriteAllText(page, expected); }
        Assert.Equal(expected, File.ReadAllText(page));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_documented_defaults_are_the_effective_ones(bool isEtcd)
    {
        ServerSettings settings = SettingsBuilder.Build(isEtcd ? SettingsDefaults.Etcd : SettingsDefaults.Start, []);
        Assert.All(SettingKeys.All, key =>
        {
            string documented = (isEtcd ? key.EtcdDefault : null) ?? key.Default;
            string effective = settings.Values[key.Flag];
            if (!IsPhrase(documented)) { Assert.Equal(documented, effective.Length == 0 ? "none" : effective); }
        });
    }

    [Fact]
    public void The_documented_limits_are_accepted() => Assert.All(
        from key in SettingKeys.All
        from limit in new[] { key.Range.Min, key.Range.Max }
        where limit is not null
        select new RawSetting(key, limit, "--" + key.Flag),
        static raw => Assert.Equal(
            raw.Value, SettingsBuilder.Build(SettingsDefaults.Start, [], [raw]).Values[raw.Key.Flag]));

    private static string Table(SettingGroup group) =>
        $"\n### {group.Title}\n\n| flag | type | default | description |\n|---|---|---|---|\n"
        + string.Concat(group.Keys.Select(static key =>
            $"| `--{key.Flag}` | {key.Value} | {Default(key.Default)}"
            + (key.EtcdDefault is { } etcd ? $"; for `quorate etcd`, {Default(etcd)}" : "")
            + $" | {key.Details} |\n"));

    private static string Default(string text) =>
        text == "none" || IsPhrase(text) ? Code().Replace(text, "`$0`") : $"`{text}`";

    private static bool IsPhrase(string text) => text.Contains(' ', StringComparison.Ordinal);

    [GeneratedRegex(@"--[a-z-]+|NAME\.\w+|OTEL_\w+")]
    private static partial Regex Code();
}
