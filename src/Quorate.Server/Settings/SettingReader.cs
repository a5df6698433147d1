using System.Collections.Immutable;
using System.Globalization;

namespace Quorate.Settings;

/// <summary>
/// Parses the values of settings and checks them against the table. A wrong value is recorded as a problem and is
/// replaced by the default, so that one run reports all problems.
/// </summary>
/// <param name="given">The strongest value of each setting that the user gave, by flag.</param>
/// <param name="problems">Receives the errors.</param>
internal sealed class SettingReader(IReadOnlyDictionary<string, RawSetting> given, List<string> problems)
{
    /// <summary>The values that the user gave.</summary>
    public IEnumerable<RawSetting> Given => given.Values;

    /// <summary>The effective value of each setting that was read, as text, by flag.</summary>
    public Dictionary<string, string> Values { get; } = new(StringComparer.Ordinal);

    /// <summary>Returns the value that the user gave, or null.</summary>
    public RawSetting? Find(SettingKey key) => given.TryGetValue(key.Flag, out RawSetting raw) ? raw : null;

    /// <summary>Reads a text.</summary>
    public string Text(SettingKey key, string otherwise) => Values[key.Flag] = Find(key)?.Value ?? otherwise;

    /// <summary>Reads a list that is separated by commas.</summary>
    public ImmutableArray<string> List(SettingKey key, string otherwise = "") =>
        [.. Text(key, otherwise).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];

    /// <summary>Reads a list, and reports each entry that has a problem.</summary>
    public ImmutableArray<string> CheckedList(SettingKey key, string otherwise, Func<string, string?> problemOf)
    {
        ImmutableArray<string> entries = List(key, otherwise);
        foreach (string entry in entries)
        {
            if (problemOf(entry) is { } why) { problems.Add($"{given[key.Flag].WrittenAs} has '{entry}', {why}"); }
        }

        return entries;
    }

    /// <summary>Reads one of the key's choices, after <paramref name="normalize"/> has resolved synonyms.</summary>
    public string Choice(SettingKey key, string otherwise, Func<string, string>? normalize = null)
    {
        string text = Text(key, otherwise);
        string choice = normalize?.Invoke(text) ?? text;
        if (choice == otherwise || key.Choices.Contains(choice)) { return Values[key.Flag] = choice; }
        problems.Add($"{given[key.Flag].WrittenAs} is '{text}', which is not a valid value. Use {key.ValidValues}.");
        return otherwise;
    }

    /// <summary>Reads a switch.</summary>
    public bool Switch(SettingKey key, bool otherwise)
    {
        bool isOn = otherwise;
        switch (Find(key)?.Value.ToLowerInvariant())
        {
            case null:
                break;
            case "" or "true" or "1" or "yes" or "on":
                isOn = true;
                break;
            case "false" or "0" or "no" or "off":
                isOn = false;
                break;
            default:
                RawSetting raw = given[key.Flag];
                problems.Add($"{raw.WrittenAs} is '{raw.Value}', which is not a valid value. Use true or false.");
                break;
        }

        Values[key.Flag] = isOn ? "true" : "false";
        return isOn;
    }

    /// <summary>Reads a duration.</summary>
    public TimeSpan Duration(SettingKey key, TimeSpan otherwise) => TimeSpan.FromTicks(Number(key, otherwise.Ticks));

    /// <summary>Reads a duration as a whole number of the key's <see cref="SettingKey.BareUnit"/>.</summary>
    public int Units(SettingKey key, int otherwise)
    {
        long unit = key.BareUnit!.Value.Ticks;
        long units = Number(key, otherwise * unit) / unit;
        Values[key.Flag] = Format(key, units * unit);
        return checked((int)units);
    }

    /// <summary>Reads a size or a number whose range in the table fits an <see cref="int"/>.</summary>
    public int Number(SettingKey key, int otherwise) => checked((int)Number(key, (long)otherwise));

    /// <summary>Reads a size, a number, or a duration in ticks, as the key's type requires.</summary>
    public long Number(SettingKey key, long otherwise)
    {
        Values[key.Flag] = Format(key, otherwise);
        if (Find(key) is not { } raw) { return otherwise; }
        if (Parse(key, raw.Value) is not { } number)
        {
            problems.Add(key.Value switch
            {
                "size" => SizeText.Problem(raw.WrittenAs, raw.Value),
                "duration" => DurationText.Problem(raw.WrittenAs, raw.Value),
                _ => $"{raw.WrittenAs} is '{raw.Value}', which is not a whole number. Use {key.ValidValues}.",
            });
            return otherwise;
        }

        bool isOutOfRange = number < Parse(key, key.Range.Min) || number > Parse(key, key.Range.Max);
        if (isOutOfRange && !(number == 0 && key.AllowsZero))
        {
            problems.Add($"{raw.WrittenAs} is '{raw.Value}', which is out of range. Use {key.ValidValues}.");
            return otherwise;
        }

        Values[key.Flag] = Format(key, number);
        return number;
    }

    // A size may be a negative number, because --quota-backend-bytes accepts one, as in etcd.
    private static long? Parse(SettingKey key, string? text) => key.Value switch
    {
        _ when text is null => null,
        "duration" when key.BareUnit is { } unit =>
            DurationText.TryParse(text, unit, out TimeSpan time) ? time.Ticks : null,
        "duration" => DurationText.TryParse(text, out TimeSpan time) ? time.Ticks : null,
        "size" when SizeText.TryParse(text, out long bytes) => bytes,
        _ => long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n) ? n : null,
    };

    private static string Format(SettingKey key, long number) => key.Value switch
    {
        "size" => SizeText.Format(number),
        "duration" => DurationText.Format(TimeSpan.FromTicks(number)),
        _ => number.ToString(CultureInfo.InvariantCulture),
    };
}
