using System.Text.RegularExpressions;

namespace Quorate.Settings;

/// <summary>What is wrong with paths before a file is opened.</summary>
internal static partial class PathRules
{
    /// <summary>
    /// What keeps a path from being what was meant; null if nothing does. Shells expand <c>~</c> and <c>$HOME</c> only at the start of a word, and nobody does
    /// in a unit file, JSON or YAML. It is refused, not expanded: under another user it would be another directory, and an empty one looks like lost data.
    /// </summary>
    /// <returns>The end of a sentence that starts with how the path is called.</returns>
    public static string? Objection(string path)
    {
        if (!Unexpanded().IsMatch(path) || File.Exists(path) || Directory.Exists(path)) { return null; } // Something of this very name is there, so it is meant.
        string expanded = Unexpanded().Replace(path, static match => match.Groups["name"] is { Success: true } name ? Variable(name.Value, match) : match.Value == "~" ? Variable("HOME", match) : match.Value);
        string advice = Unexpanded().IsMatch(expanded) ? "the full path" : expanded;
        return $"is '{path}', but Quorate does not expand {Unexpanded().Match(path).Value}. Use {advice}";
    }

    /// <summary>The same for a path to a file, which is no directory.</summary>
    public static string? FileObjection(string path) =>
        Directory.Exists(path) ? $"is '{path}', which is a directory. Use the path of a file" : Objection(path);

    private static string Variable(string name, Match otherwise) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : otherwise.Value;

    [GeneratedRegex(@"^~[A-Za-z0-9_-]*(?=/|$)|\$(?<name>[A-Za-z_][A-Za-z0-9_]*)|\$\{(?<name>[A-Za-z_][A-Za-z0-9_]*)\}", RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture)]
    private static partial Regex Unexpanded();
}
