using System.Collections;
using System.CommandLine;
using Quorate.Host;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>All settings of a server as options of a verb; variables and the file of <c>--config</c> count too.</summary>
internal sealed class SettingOptions
{
    private readonly Option<string?> _config = new("--config")
    {
        Description = "A JSON file with settings in camelCase, for example { \"dataDir\": \"/var/lib/quorate\" }. "
            + "Default: the environment variable QUORATE_CONFIG.",
        HelpName = "file",
    };

    // A former name is a separate option, so that errors name the flag that the user typed.
    private readonly SettingOption[] _flags =
        [.. SettingKeys.All.SelectMany(static key => key.Spellings.Select(name => new SettingOption(key, name.Flag)))];

    /// <summary>The process's environment.</summary>
    public static IReadOnlyDictionary<string, string> EnvironmentNow() =>
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToDictionary(e => (string)e.Key, e => (string?)e.Value ?? "", StringComparer.Ordinal);

    /// <summary>Adds the options.</summary>
    public void AddTo(Verb verb)
    {
        verb.Add(_config);
        foreach (SettingOption option in _flags) { verb.Add(option); }
    }

    /// <summary>Returns the settings that the command line gives.</summary>
    public List<RawSetting> FlagsOf(ParseResult parsed) =>
    [
        .. _flags.Where(f => parsed.GetResult(f) is { Implicit: false })
            .Select(f => new RawSetting(f.Key, parsed.GetValue(f) ?? "", f.Name)),
    ];

    /// <summary>Flags win over variables, variables over the file.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="problems">Gets what is wrong.</param>
    /// <param name="isComplete">False if the file has errors, so that defaults may stand in for its settings.</param>
    public ServerSettings Read(ParseResult parsed, List<string> problems, out bool isComplete)
    {
        List<RawSetting> given = FlagsOf(parsed);
        IReadOnlyDictionary<string, string> environment = EnvironmentNow();
        List<RawSetting> variables = SettingsBuilder.FromEnvironment(environment, problems);
        string? file = parsed.GetValue(_config) ?? environment.GetValueOrDefault("QUORATE_CONFIG");
        int before = problems.Count;
        List<RawSetting> keys = string.IsNullOrEmpty(file) ? [] : JsonSettings.FromFile(file, problems);
        isComplete = problems.Count == before;
        return MemberSettings.Build(SettingsDefaults.Start, problems, [given, variables, keys, OtelVariables.Read(environment)]);
    }
}

/// <summary>One flag of a server setting.</summary>
internal sealed class SettingOption : Option<string?>
{
    /// <summary>Creates the option for the current or the former name of a setting.</summary>
    public SettingOption(SettingKey key, string flag)
        : base("--" + flag)
    {
        (Key, Description, HelpName, Hidden) = (key, key.Help, key.Value, flag != key.Flag);
        if (key.IsSwitch) { Arity = ArgumentArity.ZeroOrOne; }
        if (key.IsRepeatable)
        {
            Arity = ArgumentArity.OneOrMore;
            CustomParser = static given => string.Join(',', given.Tokens.Select(token => token.Value));
        }
    }

    /// <summary>The setting.</summary>
    public SettingKey Key { get; }
}
