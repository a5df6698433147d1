using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Quorate.Settings;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Quorate.Host;

/// <summary>
/// etcd's <c>--config-file</c>: YAML whose keys are flags, those of TLS in two groups. As in etcd, flags and variables do not
/// count beside it, and times are numbers of nanoseconds (texts such as 10m are taken too).
/// </summary>
internal static class EtcdConfigFile
{
    // Keys within a group, by what they are called as flags.
    private static readonly ImmutableDictionary<string, ImmutableDictionary<string, string>> Groups =
        new Dictionary<string, ImmutableDictionary<string, string>>
        {
            ["client-transport-security"] = Group(
                ("cert-file", "cert-file"), ("key-file", "key-file"), ("client-cert-file", "client-cert-file"),
                ("client-key-file", "client-key-file"), ("client-cert-auth", "client-cert-auth"), ("trusted-ca-file", "trusted-ca-file"),
                ("auto-tls", "auto-tls"), ("allowed-hostname", "client-cert-allowed-hostname")),
            ["peer-transport-security"] = Group(
                ("cert-file", "peer-cert-file"), ("key-file", "peer-key-file"), ("client-cert-file", "peer-client-cert-file"),
                ("client-key-file", "peer-client-key-file"), ("client-cert-auth", "peer-client-cert-auth"),
                ("trusted-ca-file", "peer-trusted-ca-file"), ("auto-tls", "peer-auto-tls"), ("allowed-cn", "peer-cert-allowed-cn"),
                ("allowed-hostname", "peer-cert-allowed-hostname"), ("skip-client-san-verification", "peer-skip-client-san-verification")),
            ["socket-options"] = Group(("reuse-port", "socket-reuse-port"), ("reuse-address", "socket-reuse-address")),
        }.ToImmutableDictionary();

    /// <summary>Reads a file.</summary>
    public static EtcdFlagsResult Read(string path)
    {
        var result = new EtcdFlagsResult([], [], [], false, false);
        if (ConfigText.Read(path, out string problem) is { } utf8) { ReadText(path, Encoding.UTF8.GetString(utf8), result); }
        else { result.Problems.Add(problem); }
        return result;
    }

    /// <summary>Reads YAML; JSON is YAML too.</summary>
    /// <param name="path">For messages.</param>
    /// <param name="text">The text.</param>
    /// <param name="result">Gets settings, warnings and problems.</param>
    public static void ReadText(string path, string text, EtcdFlagsResult result)
    {
        var yaml = new YamlStream();
        try
        {
            yaml.Load(new StringReader(text));
        }
        catch (YamlException e)
        {
            // For a tab the parser names the line where the group begins.
            int tab = e.Message.Contains("invalid tab", StringComparison.Ordinal) ? Array.FindIndex(text.Split('\n'), line => line.TrimStart(' ').StartsWith('\t')) : -1;
            long number = tab < 0 ? e.Start.Line : tab + 1;
            result.Problems.Add($"{path} line {number}: the text is not valid YAML: {e.Message.TrimEnd('.')}");
            return;
        }

        if (yaml.Documents.Count == 0) { return; }
        if (yaml.Documents[0].RootNode is not YamlMappingNode root)
        {
            result.Problems.Add($"{path}: the file must be a YAML mapping with 'flag: value' lines");
            return;
        }

        foreach ((YamlNode key, YamlNode value) in root.Children)
        {
            string name = Name(key);
            if (!Groups.TryGetValue(name, out ImmutableDictionary<string, string>? group))
            {
                Take(path, key.ToString(), name, key, value, result, EtcdFlags.All.Concat(Groups.Keys));
            }
            else if (value is YamlMappingNode entries)
            {
                foreach ((YamlNode inner, YamlNode innerValue) in entries.Children)
                {
                    Take(path, $"{name}.{inner}", group.GetValueOrDefault(Name(inner), ""), inner, innerValue, result, group.Keys);
                }
            }
            else if (!IsNothing(value))
            {
                result.Problems.Add($"{path} line {key.Start.Line}: {name} must be a mapping of settings");
            }
        }
    }

    // In etcd the case of keys does not matter.
    private static string Name(YamlNode key) => key.ToString().ToLowerInvariant();

    private static void Take(string path, string name, string flag, YamlNode key, YamlNode value, EtcdFlagsResult result, IEnumerable<string> known)
    {
        string writtenAs = $"{path} line {key.Start.Line}, {name}";
        if (IsNothing(value)) { return; }
        if (flag == "experimental-snapshot-catch-up-entries") { flag = "experimental-snapshot-catchup-entries"; } // So spelled in files only.
        if (!EtcdFlags.Knows(flag))
        {
            // etcd says nothing at all. A word may do for most, but who writes data_dir must not find the data in another directory.
            string written = key.ToString();
            string? meant = known.FirstOrDefault(k => Spelling.IsSameWord(k, written));
            string hint = meant is null ? Spelling.Hint(written, known) : $" Use {meant}.";
            string unknown = $"{writtenAs} is not an etcd setting";
            if (meant == SettingKeys.DataDir.Flag) { result.Problems.Add($"{unknown}.{hint}"); }
            else { result.Warnings.Add($"{unknown} and has no effect.{hint}"); }
            return;
        }

        string? text = Text(value);
        if (text is null) { result.Problems.Add($"{writtenAs} must be a single value or a list of values"); }
        else { EtcdFlags.Take(flag, IsNanoseconds(flag, text) ? text + "ns" : text, writtenAs, result); }
    }

    private static bool IsNanoseconds(string flag, string text) =>
        EtcdFlags.Setting(flag) is { Value: "duration", BareUnit: null }
        && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _);

    private static bool IsNothing(YamlNode value) => value is YamlScalarNode { Value: null or "" } or YamlScalarNode { Style: ScalarStyle.Plain, Value: "null" or "Null" or "NULL" or "~" };

    private static string? Text(YamlNode value) => value switch
    {
        YamlScalarNode scalar => scalar.Value,
        YamlSequenceNode list when list.Children.All(c => c is YamlScalarNode) => string.Join(',', list.Children.Select(c => ((YamlScalarNode)c).Value)),
        _ => null,
    };

    private static ImmutableDictionary<string, string> Group(params (string Key, string Flag)[] keys) =>
        keys.ToImmutableDictionary(k => k.Key, k => k.Flag);
}
