using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>Compares the list in Timers.md with the product, and with what <see cref="AgeingTests"/> does.</summary>
public sealed partial class TimerListTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly string[] Projects =
    [
        "Core", "Raft", "Storage", "Replication", "StateMachines", "Node", "Doors", "Rpc", "Etcd.Door", "Admin",
        "Backup", "Server", .. Repository.Kinds.SelectMany(static kind => (string[])[$"{kind}.Machine", $"{kind}.Door"]),
    ];

    private static readonly string Page = File.ReadAllText(Repository.Path("src", "Quorate.Node", "Timers.md"));

    // The cells are the name, the period, its meaning, and the evidence.
    private static readonly string[][] Rows =
    [
        .. Page.Split('\n').Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(static line => line.Split('|')[1..^1].Select(static cell => cell.Trim(' ', '`')).ToArray()),
    ];

    private static readonly ILookup<string, TimeSpan> Periods = Projects
        .SelectMany(static project => Assembly.Load($"Quorate.{project}").GetTypes())
        .Where(static type => !type.IsEnum && !type.ContainsGenericParameters).SelectMany(ValuesOf)
        .Select(static one => (one.Name, Period: AsPeriod(one.Name, one.Value)))
        .Where(static one => one.Period >= TimeSpan.FromMinutes(1))
        .ToLookup(static one => one.Name, static one => one.Period);

    [Fact]
    public void The_list_has_every_period_of_a_minute_or_more()
    {
        string limits = Page[Page.IndexOf("## Limits", StringComparison.Ordinal)..];
        string[] listed = [.. Rows.Select(static row => $"{row[0]} {row[1]}")];
        string[] found =
        [
            .. Periods.Where(one => !limits.Contains($"`{one.Key}`", StringComparison.Ordinal))
                .SelectMany(static one => one.Select(period => $"{one.Key} {Text(period)}")),
        ];
        Assert.True(
            found.ToHashSet().SetEquals(listed),
            $"Add to Timers.md:\n{string.Join('\n', found.Except(listed))}\n"
            + $"Remove:\n{string.Join('\n', listed.Except(found))}");
    }

    [Fact]
    public void The_ageing_test_outlasts_each_period_and_the_named_evidence_exists() => Assert.All(Rows, static row =>
    {
        Assert.True(Periods[row[0]].Max().TotalDays < AgeingTests.LastDay - AgeingTests.RestartDay);
        bool isTest = row[3].Contains('_', StringComparison.Ordinal) && TestNames.All.Contains(row[3]);
        Assert.True(
            row[3] == "passed" || isTest || Recipe.All.Any(one => one.Method.Name == row[3]),
            $"{row[3]} is neither a recipe nor a test. Write one that passes {row[0]} and checks its effect.");
    });

    // The list cannot find a period that has no name.
    [Fact]
    [Trait("Category", "Slow")]
    public void No_long_period_is_written_into_a_call() => Assert.Empty(
        from project in Projects
        let folder = Directory.Exists(Repository.Path("src", $"Quorate.{project}"))
            ? $"src/Quorate.{project}"
            : $"src/Kinds/{project.Replace('.', '/')}"
        from file in Repository.Sources(folder)
        from line in File.ReadLines(Repository.Path(file))
        where UnnamedPeriod().IsMatch(line)
        select $"{file}: {line}");

    [Fact]
    public void Every_kind_has_recipes_and_the_manual_has_their_sections()
    {
        string[] kinds = [.. KindSample.All.Select(static kind => kind.Name)];
        string[] used = [.. Recipe.All.Select(static one => one.Use.Keyspaces)];
        Assert.Empty(kinds.Except(used));
        Assert.Empty(used.Except(kinds).Except(ShapeCluster.Shapes.Select(static shape => shape.Name)));
        Assert.All(Recipe.All.SelectMany(static one => one.Use.Sections), static section => Assert.Matches(
            $@"(?im)^#+ {section.Split('#')[1].Replace("-", @"\W+", StringComparison.Ordinal)}\W*$",
            File.ReadAllText(Repository.Path("docs", section.Split('#')[0]))));
    }

    // Returns the constants of a type, and its defaults if it holds settings.
    private static IEnumerable<(string Name, object? Value)> ValuesOf(Type type)
    {
        object? defaults = SettingsName().IsMatch(type.Name) ? type.GetConstructor([])?.Invoke(null) : null;
        return type.GetFields(Declared | BindingFlags.Static | BindingFlags.Instance)
            .Where(one => one.IsStatic ? one.IsLiteral || one.FieldType == typeof(TimeSpan) : defaults is not null)
            .Select(one => ($"{type.Name}.{one.Name.TrimStart('<').Split('>')[0]}", one.GetValue(defaults)));
    }

    // A number without a unit in its name counts if it is a whole number of minutes in milliseconds.
    private static TimeSpan AsPeriod(string name, object? value)
    {
        if (value is TimeSpan period) { return period; }
        if (!long.TryParse($"{value}", CultureInfo.InvariantCulture, out long number)) { return default; }
        double milliseconds = (double)number * UnitName().Match(name).Value switch
        {
            "Microseconds" => 0.001,
            "Milliseconds" => 1,
            "Ticks" => 10,
            "Seconds" => 1000,
            "Minutes" => 60_000,
            _ => number % 60_000 == 0 ? 1 : 0,
        };
        return TimeSpan.FromMilliseconds(Math.Clamp(milliseconds, 0, 1e14));
    }

    private static string Text(TimeSpan period) => string.Join(
        ' ',
        ((string[])[$"{period.Days} d", $"{period.Hours} h", $"{period.Minutes} min", $"{period.Seconds} s"])
        .Where(static part => part[0] != '0'));

    [GeneratedRegex("(Options|Settings|Limits|Config)$")]
    private static partial Regex SettingsName();

    [GeneratedRegex("(Microseconds|Milliseconds|Ticks|Seconds|Minutes)$")]
    private static partial Regex UnitName();

    // The excepted calls limit the rate of log lines, or take a unit.
    [GeneratedRegex(@"^(?!.*(LineLimiter|MinDataRate|TryParse)).*(\(|, |\+ )TimeSpan\.From(Minutes|Hours|Days)\(\d")]
    private static partial Regex UnnamedPeriod();
}
