using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Some members, kept for the time when no cursor is open and things can be written.</summary>
internal sealed class MemberPiece(RedisBudgets budgets, ByteWriter? buffer = null)
{
    private readonly ByteWriter _members = buffer ?? new();

    /// <summary>Takes a member. False if that is enough.</summary>
    public bool Add(ReadOnlySpan<byte> member, double score)
    {
        _members.U64(BitConverter.DoubleToUInt64Bits(score));
        _members.Bytes(member);
        return _members.Length < budgets.PieceBytes;
    }

    /// <summary>Sees all that were taken, and forgets them.</summary>
    /// <returns>The last member, if there may be more behind it.</returns>
    public byte[]? Visit(MemberVisitor see)
    {
        bool isFull = _members.Length >= budgets.PieceBytes;
        var reader = new ByteReader(_members.Written);
        ReadOnlySpan<byte> member = default;
        while (reader.Remaining > 0)
        {
            double score = BitConverter.UInt64BitsToDouble(reader.U64());
            member = reader.Bytes();
            see(member, score);
        }

        byte[]? last = isFull ? member.ToArray() : null;
        _members.Clear(maxRetainedBytes: 2 * budgets.PieceBytes);
        return last;
    }
}
