using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Quorate.Settings;

/// <summary>Reads the file given with <c>--config</c>: one JSON object, comments and trailing commas allowed.</summary>
internal static class JsonSettings
{
    /// <summary>At the start of a path, this stands for the directory of the file.</summary>
    public const string Here = "${configDir}/";

    private static readonly JsonReaderOptions Options = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = 8,
    };

    /// <summary>Reads a file. What cannot be used becomes a problem that names file and line.</summary>
    public static List<RawSetting> FromFile(string path, List<string> problems)
    {
        if (ConfigText.Read(path, out string problem) is { } utf8) { return FromText(path, utf8, problems); }
        problems.Add(problem + ".");
        return [];
    }

    /// <summary>Reads UTF-8 text.</summary>
    /// <param name="path">For messages.</param>
    /// <param name="utf8">The text.</param>
    /// <param name="problems">Gets what is wrong.</param>
    public static List<RawSetting> FromText(string path, ReadOnlySpan<byte> utf8, List<string> problems)
    {
        var found = new List<RawSetting>();
        var reader = new Utf8JsonReader(utf8, Options);
        try
        {
            // An empty file is refused, because a truncated one would start a new cluster in the default directory.
            if (!new Utf8JsonReader([.. utf8, (byte)'\n'], isFinalBlock: false, new(Options)).Read())
            {
                problems.Add($"{path} line 1: the file is empty. Add settings, or write {{}} to use the defaults.");
                return found;
            }

            if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
            {
                problems.Add(
                    $"{path} line {Line(utf8, reader)}: the file must contain one JSON object, "
                    + "for example { \"name\": \"a\" }.");
                return found;
            }

            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                int line = Line(utf8, reader);
                string name = reader.GetString()!;
                reader.Read();
                string? value = Value(ref reader);
                if (name == "$schema") { continue; } // It is for editors.
                SettingKey? key = SettingKeys.Find(k => k.Json == name);
                if (key is null)
                {
                    string hint = Spelling.Hint(name, SettingKeys.All.Select(static k => k.Json));
                    problems.Add(
                        $"{path} line {line}: '{name}' is not a setting."
                        + (hint.Length > 0 ? hint : " Remove it, or see 'quorate start --help' for the settings."));
                }
                else if (value is null)
                {
                    problems.Add(
                        $"{path} line {line}: {name} must be a string, a number, true, false or a list of strings.");
                }
                else if (found.Exists(f => f.Key == key))
                {
                    problems.Add($"{path} line {line}: {name} is set twice. Remove one.");
                }
                else
                {
                    if (key.Value == "path" && value.StartsWith(Here, StringComparison.Ordinal))
                    {
                        value = Path.Join(Path.GetDirectoryName(Path.GetFullPath(path)), value.AsSpan(Here.Length));
                    }

                    found.Add(new RawSetting(key, value, $"{path} line {line}, {name}"));
                }
            }

            reader.Read(); // Throws if any text follows the object.
        }
        catch (JsonException e)
        {
            string line = ((e.LineNumber ?? 0) + 1).ToString(CultureInfo.InvariantCulture);
            bool isYaml = Path.GetExtension(path) is ".yml" or ".yaml";

            // The parser's own message can quote the rest of the file, which may hold a password.
            problems.Add(
                $"{path} line {line}: the text is not valid JSON at column {e.BytePositionInLine + 1}. "
                + (isYaml
                    ? "To use an etcd YAML file, run 'quorate etcd --config-file'."
                    : "Check the quotes, commas and brackets."));
        }
        catch (InvalidOperationException)
        {
            problems.Add($"{path} line {Line(utf8, reader)}: the text is not valid UTF-8. Save it as UTF-8.");
        }

        return found;
    }

    // A list becomes the comma-separated text of a flag; an object of texts ("initialCluster") becomes name=value pairs.
    private static string? Value(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.String: return reader.GetString();
            case JsonTokenType.Number: return Encoding.UTF8.GetString(reader.ValueSpan);
            case JsonTokenType.True: return "true";
            case JsonTokenType.False: return "false";
            case JsonTokenType.StartArray or JsonTokenType.StartObject: return Joined(ref reader);
            default: return null;
        }
    }

    private static string? Joined(ref Utf8JsonReader reader)
    {
        var parts = new List<string>();
        bool isReadable = true;
        int depth = reader.CurrentDepth;
        string name = "";
        while (reader.Read() && reader.CurrentDepth > depth)
        {
            if (reader.TokenType == JsonTokenType.PropertyName) { name = reader.GetString() + "="; }
            else if (reader.TokenType == JsonTokenType.String) { parts.Add(name + reader.GetString()); }
            else { isReadable = false; }
        }

        return isReadable ? string.Join(',', parts) : null;
    }

    private static int Line(ReadOnlySpan<byte> utf8, in Utf8JsonReader reader) =>
        1 + utf8[..(int)Math.Min(reader.TokenStartIndex, utf8.Length)].Count((byte)'\n');
}
