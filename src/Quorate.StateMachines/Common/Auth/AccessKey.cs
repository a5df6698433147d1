using System.Text;
using System.Text.Unicode;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>An access key. Only doors interpret its fields.</summary>
/// <param name="Id">The access key id.</param>
/// <param name="Secret">The secret itself, which is needed to check signatures.</param>
/// <param name="User">The user that it stands for.</param>
/// <param name="Binding">Distinguishes that user from a later one with the same name.</param>
/// <param name="Created">Its creation time in Unix milliseconds.</param>
public sealed record AccessKey(
    string Id, string Secret, string User, ReadOnlyMemory<byte> Binding = default, long Created = 0)
{
    /// <summary>The maximum number of access keys in a keyspace.</summary>
    public const int MaxCount = 10_000;

    private const int MaxFieldBytes = 255;
    private const int MaxUserBytes = 64 * 1024;
    private const long MaxCreated = 253_402_300_799_999; // The end of the year 9999.

    /// <summary>Returns the id, so that the secret never reaches a log.</summary>
    public override string ToString() => Id;

    /// <summary>Reads the form that commands and rows share. A failure shows in the reader.</summary>
    internal static AccessKey Read(ref ByteReader from)
    {
        var key = new AccessKey(
            Text(ref from, MaxFieldBytes), Text(ref from, MaxFieldBytes), Text(ref from, MaxUserBytes),
            from.Raw(from.Count(MaxFieldBytes)).ToArray(), unchecked((long)from.VarUInt()));
        if (key.Created is < 0 or > MaxCreated) { from.Raw(-1); }
        return key;
    }

    internal void Write(ByteWriter to)
    {
        to.Text(Id);
        to.Text(Secret);
        to.Text(User);
        to.Bytes(Binding.Span);
        to.VarUInt(unchecked((ulong)Created));
    }

    private static string Text(ref ByteReader from, int maxBytes)
    {
        ReadOnlySpan<byte> bytes = from.Raw(from.Count(maxBytes));
        if (!Utf8.IsValid(bytes)) { from.Raw(-1); }
        return Encoding.UTF8.GetString(bytes);
    }
}
