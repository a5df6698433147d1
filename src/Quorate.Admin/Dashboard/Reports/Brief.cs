namespace Quorate.Admin.Dashboard.Reports;

/// <summary>Numbers as people read them. Fewer digits also mean that a page is told less often that something has changed.</summary>
internal static class Brief
{
    /// <summary>Milliseconds: 0.25, 1.4, 180.</summary>
    public static double Milliseconds(double value) => Math.Round(value, value < 1 ? 2 : value < 10 ? 1 : 0);

    /// <summary>A size or a rate with two or three digits that count.</summary>
    public static long Rough(double value, int digits = 3)
    {
        double unit = 1;
        for (double rest = Math.Abs(value); rest >= Math.Pow(10, digits); rest /= 10) { unit *= 10; }
        return (long)(Math.Round(value / unit) * unit);
    }

    /// <summary>1 node, 2 nodes.</summary>
    public static string Count(long count, string thing) => count == 1 ? $"1 {thing}" : $"{count} {thing}s";

    /// <summary>A span of time: 180 ms, 3.2 s, 5 min, 2 h.</summary>
    public static string Span(double milliseconds) => Math.Abs(milliseconds) switch
    {
        < 1000 and var ms => FormattableString.Invariant($"{ms:0} ms"),
        < 60_000 and var ms => FormattableString.Invariant($"{ms / 1000:0.#} s"),
        < 3_600_000 and var ms => FormattableString.Invariant($"{ms / 60_000:0} min"),
        var ms => FormattableString.Invariant($"{ms / 3_600_000:0.#} h"),
    };
}
