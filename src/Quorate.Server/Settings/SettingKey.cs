using System.Collections.Immutable;

namespace Quorate.Settings;

/// <summary>One setting of a server. Its flag, environment variable and JSON key have the same words.</summary>
/// <param name="Flag">The name without leading dashes. It is etcd's name where etcd has the setting.</param>
/// <param name="Value">The type of the value, as help shows it: <c>size</c>, <c>duration</c>, <c>path</c>.</param>
/// <param name="Default">The default: one word if it can be typed as a value, or else a phrase or <c>none</c>.</param>
/// <param name="Description">Whole sentences in Markdown, without the default and the range.</param>
internal sealed record SettingKey(string Flag, string Value, string Default, string Description)
{
    /// <summary>The prefix of all environment variables.</summary>
    public const string VariablePrefix = "QUORATE_";

    /// <summary>Whether the flag means true when it has no value.</summary>
    public bool IsSwitch => Value == "bool";

    /// <summary>Whether a repeated flag has all its values. Other flags have the last one.</summary>
    public bool IsRepeatable { get; init; }

    /// <summary>The smallest and the largest value, written as a user writes them. Null: no limit.</summary>
    public (string? Min, string? Max) Range { get; init; }

    /// <summary>Whether 0 is valid although it is outside <see cref="Range"/>.</summary>
    public bool AllowsZero { get; init; }

    /// <summary>For a duration, the unit of a bare number. Null: a unit is required.</summary>
    public TimeSpan? BareUnit { get; init; }

    /// <summary>The valid values. Empty: any text.</summary>
    public ImmutableArray<string> Choices { get; init; } = [];

    /// <summary>The default of <c>quorate etcd</c>, where it differs.</summary>
    public string? EtcdDefault { get; init; }

    /// <summary>The name that earlier releases gave the setting. It remains valid.</summary>
    public string? FormerFlag { get; init; }

    /// <summary>The setting under each of its names, the former one first.</summary>
    public IEnumerable<SettingKey> Spellings => FormerFlag is null ? [this] : [this with { Flag = FormerFlag }, this];

    /// <summary>The environment variable: <c>QUORATE_LISTEN_CLIENT_URLS</c>.</summary>
    public string Variable => VariablePrefix + Flag.ToUpperInvariant().Replace('-', '_');

    /// <summary>The key in a settings file: <c>listenClientUrls</c>.</summary>
    public string Json => string.Concat(
        Flag.Split('-').Select(static (word, i) => i == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..]));

    /// <summary>The valid values as a phrase, such as "0, or 5s to 365d". Null: there is no limit.</summary>
    public string? ValidValues => Range switch
    {
        ({ } min, var max) => (AllowsZero ? "0, or " : "") + (max is null ? $"at least {min}" : $"{min} to {max}"),
        _ => Choices.IsEmpty ? null : $"{string.Join(", ", Choices[..^1])} or {Choices[^1]}",
    };

    /// <summary>The description, the valid values and the former name, in Markdown.</summary>
    public string Details => Description
        + (ValidValues is { } valid ? $" Valid values: {valid}." : "")
        + (FormerFlag is { } former ? $" Alias: `--{former}`." : "");

    /// <summary>The details and the default as plain text.</summary>
    public string Help => $"{Details} Default: {Default}.".Replace("`", "", StringComparison.Ordinal);
}

/// <summary>The settings under one heading of the help and the reference.</summary>
internal sealed record SettingGroup(string Title, params SettingKey[] Keys);
