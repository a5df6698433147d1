using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>How long a command waits for something to come. The machine only checks it: it never waits, and answers null where there is nothing.</summary>
public static class WaitTime
{
    private const string OutOfRange = "ERR timeout is out of range";
    private const string NotAnInteger = "ERR timeout is not an integer or out of range";

    /// <summary>How long the door lets a command wait that has found nothing.</summary>
    /// <param name="spec">Its line in the table.</param>
    /// <param name="words">Its words.</param>
    /// <returns>Milliseconds; 0: for ever. Null: it does not wait, or the machine will say what is wrong with it.</returns>
    public static long? Of(CommandSpec spec, Arguments words)
    {
        if ((spec.Flags & CommandFlags.Blocking) == 0) { return null; }
        int at = IndexOf(spec, words);
        return at > 0 && Read(words[at], inSeconds: !IsOfStream(spec), isLegacy: false, out long milliseconds) is null
            ? milliseconds
            : null;
    }

    /// <summary>True if a blocking command's reply says that it has found nothing.</summary>
    public static bool FoundNothing(ReadOnlySpan<byte> reply) =>
        reply.SequenceEqual("_\r\n"u8) || reply.SequenceEqual("*-1\r\n"u8) || reply.SequenceEqual("$-1\r\n"u8);

    /// <summary>The same command with another time, of a millisecond at least: 0 would be for ever.</summary>
    /// <param name="spec">Its line in the table.</param>
    /// <param name="words">Its words, which have a time: see <see cref="Of"/>.</param>
    /// <param name="milliseconds">How long it is to wait.</param>
    public static Arguments With(CommandSpec spec, Arguments words, long milliseconds)
    {
        byte[][] all = [.. Enumerable.Range(0, words.Count).Select(i => words[i].ToArray())];
        decimal time = Math.Max(1, milliseconds) / (IsOfStream(spec) ? 1m : 1000m);
        all[IndexOf(spec, words)] = Encoding.ASCII.GetBytes(time.ToString(CultureInfo.InvariantCulture));
        var changed = new Arguments();
        changed.Set(all);
        return changed;
    }

    /// <summary>Checks a time of seconds, or of milliseconds. What is wrong with it is the reply.</summary>
    internal static bool Check(Call call, int index, bool inSeconds = true) =>
        Read(call[index], inSeconds, call.IsLegacy, out _) is not { } error || call.Refuse(error);

    // Null: it is right.
    private static string? Read(ReadOnlySpan<byte> word, bool inSeconds, bool isLegacy, out long milliseconds)
    {
        milliseconds = 0;
        if (inSeconds)
        {
            if (!FloatText.TryParse(word, isLegacy, out double seconds)) { return Errors.TimeoutNotAFloat; }
            if (seconds * 1000 >= long.MaxValue) { return OutOfRange; }
            milliseconds = (long)Math.Ceiling(Math.Max(-1, seconds * 1000));
        }
        else if (!Numbers.TryInteger(word, out milliseconds)) { return NotAnInteger; }

        return milliseconds < 0 ? Errors.TimeoutNegative : null;
    }

    private static bool IsOfStream(CommandSpec spec) => spec.Name is "xread" or "xreadgroup";

    private static int IndexOf(CommandSpec spec, Arguments words) => IsOfStream(spec) ? IndexOfBlock(words) : spec.Name is "blmpop" or "bzmpop" ? 1 : words.Count - 1;

    private static int IndexOfBlock(Arguments words)
    {
        for (int i = 1; i + 1 < words.Count; i++)
        {
            if (Ascii.EqualsIgnoreCase(words[i], "STREAMS"u8)) { break; }
            if (Ascii.EqualsIgnoreCase(words[i], "BLOCK"u8)) { return i + 1; }
            if (Ascii.EqualsIgnoreCase(words[i], "GROUP"u8)) { i += 2; } // Its name and the consumer's may be any words.
        }

        return 0;
    }
}
