using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The place of a member in a sorted set as bytes that sort alike: its score, 8 bytes, then the member itself.</summary>
internal static class ScorePlace
{
    /// <summary>Behind all members.</summary>
    public static readonly byte[] End = [0xFF, 0xFF]; // Infinity begins with FF F0.

    /// <summary>The length of a score.</summary>
    public const int ScoreBytes = 8;

    /// <summary>Writes it.</summary>
    public static void Write(ByteWriter to, double score, ReadOnlySpan<byte> member)
    {
        BinaryPrimitives.WriteUInt64BigEndian(to.Reserve(ScoreBytes), Sortable(score));
        to.Raw(member);
    }

    /// <summary>Where the members of a score begin, or where they end.</summary>
    public static byte[] Of(double score, bool isBehind)
    {
        byte[] place = new byte[ScoreBytes];
        BinaryPrimitives.WriteUInt64BigEndian(place, Sortable(score) + (isBehind ? 1UL : 0));
        return place;
    }

    /// <summary>True if a member lies before a place, which may also be empty or <see cref="End"/>.</summary>
    public static bool IsBefore(double score, ReadOnlySpan<byte> member, ReadOnlySpan<byte> place)
    {
        if (place.Length < ScoreBytes) { return !place.IsEmpty; }
        (ulong own, ulong other) = (Sortable(score), BinaryPrimitives.ReadUInt64BigEndian(place));
        return own < other || (own == other && Row.IsBefore(member, MemberOf(place)));
    }

    /// <summary>The score.</summary>
    public static double ScoreOf(ReadOnlySpan<byte> place)
    {
        ulong sortable = BinaryPrimitives.ReadUInt64BigEndian(place);
        return BitConverter.UInt64BitsToDouble((sortable & Sign) != 0 ? sortable & ~Sign : ~sortable);
    }

    /// <summary>The member.</summary>
    public static ReadOnlySpan<byte> MemberOf(ReadOnlySpan<byte> place) => place[ScoreBytes..];

    private const ulong Sign = 1UL << 63;

    // The order of doubles is that of their bits, but for the sign; and there is only one zero.
    private static ulong Sortable(double score)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(score + 0.0);
        return (bits & Sign) != 0 ? ~bits : bits | Sign;
    }
}
