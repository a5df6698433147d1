using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The feature level whose rules a part follows. It may change between the trial and Settle, so the last of the numbers
/// in the trial's results is a mark that names it.
/// </summary>
internal static class PartLevel
{
    private const long Redis8Mark = long.MaxValue;
    private const long ScriptCommandsMark = long.MaxValue - 1;
    private const int MaxLevel = ushort.MaxValue; // No count of receivers comes near the marks of these levels.

    /// <summary>Returns the level of a trial in an entry. Earlier releases know only a few levels.</summary>
    public static int ForTrial(int level) => level switch
    {
        >= FeatureLevel.PartLevels => level,
        >= FeatureLevel.ScriptCommands => FeatureLevel.ScriptCommands,
        >= FeatureLevel.Redis8Commands => FeatureLevel.Redis8Commands,
        _ => FeatureLevel.Transactions,
    };

    /// <summary>Returns the level that the numbers in a trial's results name.</summary>
    public static int ForSettle(List<long> numbers) =>
        numbers is [.., var last] && Of(last) is { } level ? level : FeatureLevel.Transactions;

    /// <summary>Returns the mark of a level, if it has one.</summary>
    public static long? MarkOf(int level) => level switch
    {
        >= FeatureLevel.PartLevels => long.MaxValue - level,
        FeatureLevel.ScriptCommands => ScriptCommandsMark,
        FeatureLevel.Redis8Commands => Redis8Mark,
        _ => null,
    };

    /// <summary>Returns the level that a number names, or null if it is no mark of a level.</summary>
    public static int? Of(long number) => number switch
    {
        Redis8Mark => FeatureLevel.Redis8Commands,
        ScriptCommandsMark => FeatureLevel.ScriptCommands,
        >= long.MaxValue - MaxLevel and <= long.MaxValue - FeatureLevel.PartLevels => (int)(long.MaxValue - number),
        _ => null,
    };
}
