using System.Globalization;
using System.Runtime.CompilerServices;

namespace Quorate.Simulation.Tests.Planted;

/// <summary>The generated file that lists the first seed that shows each planted bug.</summary>
internal static class FirstSeeds
{
    private static readonly string[] Lines = File.ReadAllLines(FilePath());

    private static readonly Dictionary<string, int> Known = Lines[1..].Select(static line => line.Split(' '))
        .ToDictionary(static words => words[0], static words => int.Parse(words[1], CultureInfo.InvariantCulture));

    /// <summary>The seed at which the search for a bug starts.</summary>
    public static int Of(string bug) => Known.GetValueOrDefault(bug, 1);

    /// <summary>Records the seeds that caught these bugs, and keeps those of the other bugs.</summary>
    public static void Rewrite(IEnumerable<PlantedOutcome> caught)
    {
        Dictionary<string, int> seeds = PlantedBugs.All.ToDictionary(static bug => bug.Name, static bug => bug.From);
        foreach (PlantedOutcome outcome in caught) { seeds[outcome.Bug.Name] = outcome.Seed; }
        IEnumerable<string> lines = seeds.Where(static pair => pair.Value > 1)
            .Select(static pair => $"{pair.Key} {pair.Value}").Order(StringComparer.Ordinal);
        File.WriteAllLines(FilePath(), [Lines[0], .. lines]);
    }

    private static string FilePath([CallerFilePath] string here = "") => Path.ChangeExtension(here, "txt");
}
