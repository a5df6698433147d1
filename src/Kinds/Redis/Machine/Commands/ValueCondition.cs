using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>The option IFEQ, IFNE, IFDEQ or IFDNE, which compares a string or its digest with an argument.</summary>
/// <param name="At">The index of the argument.</param>
/// <param name="WantsEqual">False for IFNE and IFDNE.</param>
/// <param name="IsDigest">True for IFDEQ and IFDNE.</param>
internal readonly record struct ValueCondition(int At, bool WantsEqual, bool IsDigest)
{
    private const int DigestDigits = 16;

    /// <summary>Reads an option with its argument. Only the same option may follow an earlier one.</summary>
    public static ValueCondition? Read(Call call, int index, ValueCondition? earlier = null)
    {
        bool isDigest = call.Is(index, "IFDEQ"u8) || call.Is(index, "IFDNE"u8);
        bool wantsEqual = call.Is(index, "IFEQ"u8) || call.Is(index, "IFDEQ"u8);
        bool isOption = isDigest || wantsEqual || call.Is(index, "IFNE"u8);
        bool conflicts = earlier is { } other && (other.WantsEqual, other.IsDigest) != (wantsEqual, isDigest);
        return isOption && !conflicts && index + 1 < call.Count && call.Data.HasRedis8
            ? new(index + 1, wantsEqual, isDigest)
            : null;
    }

    /// <summary>Returns the XXH3 hash of a string, as DIGEST prints it.</summary>
    public static string DigestOf(Entry entry) =>
        XxHash3.HashToUInt64(entry.AsString().All()).ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Evaluates the condition, or refuses the command. An absent key equals nothing.</summary>
    public bool TryEvaluate(Call call, Entry entry, out bool holds)
    {
        holds = !WantsEqual;
        if (!entry.IsThere) { return true; }
        if (!call.Check(entry, KeyType.String)) { return false; }
        if (IsDigest && call[At].Length != DigestDigits)
        {
            return call.Refuse("ERR must be exactly 16 hexadecimal characters");
        }

        StringValue value = entry.AsString();
        holds = WantsEqual == (IsDigest
            ? Ascii.EqualsIgnoreCase(call[At], DigestOf(entry))
            : value.Length == call[At].Length && value.All().SequenceEqual(call[At]));
        return true;
    }
}
