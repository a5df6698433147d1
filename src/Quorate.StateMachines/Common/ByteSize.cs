using System.Globalization;

namespace Quorate.StateMachines.Common;

/// <summary>Parses the memory values of CONFIG SET. Replicas run it, so its grammar must not change.</summary>
public static class ByteSize
{
    /// <summary>Parses a size such as <c>100mb</c>. A unit that ends in b counts in powers of 1,024.</summary>
    public static bool TryParse(string text, out long bytes)
    {
        string unit = text.TrimStart("0123456789".ToCharArray()).ToLowerInvariant();
        long factor = unit switch
        {
            "" or "b" => 1,
            "k" => 1000,
            "kb" => 1024,
            "m" => 1_000_000,
            "mb" => 1024 * 1024,
            "g" => 1_000_000_000,
            "gb" => 1024 * 1024 * 1024,
            _ => 0,
        };
        bool isNumber = long.TryParse(text[..^unit.Length], NumberStyles.None, CultureInfo.InvariantCulture, out bytes);
        if (!isNumber || factor == 0 || bytes > long.MaxValue / factor) { return false; }
        bytes *= factor;
        return true;
    }
}
