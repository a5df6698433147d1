using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>An access key. Only doors interpret its fields.</summary>
/// <param name="Id">The access key id.</param>
/// <param name="Secret">The secret itself, which is needed to check signatures.</param>
/// <param name="User">The user that it stands for.</param>
/// <param name="Binding">
/// The user's <see cref="KvUser.Binding"/>, followed by <see cref="Expires"/> if the key expires. A release that knows
/// no expiry thus refuses such a key.
/// </param>
/// <param name="Created">Its creation time in Unix milliseconds.</param>
public sealed record AccessKey(
    string Id, string Secret, string User, ReadOnlyMemory<byte> Binding = default, long Created = 0)
{
    /// <summary>The maximum number of access keys in a keyspace.</summary>
    public const int MaxCount = 10_000;

    private const int OwnerBytes = 32;
    private const int MaxFieldBytes = 255;
    private const int MaxUserBytes = 64 * 1024;
    private const long MaxCreated = 253_402_300_799_999; // The end of the year 9999.

    /// <summary>True for one of the <see cref="ClusterKeys"/>, which is deleted with its user.</summary>
    public bool IsOfCluster { get; init; }

    /// <summary>The user's part of <see cref="Binding"/>.</summary>
    public ReadOnlyMemory<byte> Owner => Binding[..Math.Min(OwnerBytes, Binding.Length)];

    /// <summary>When the key expires, in Unix milliseconds; null if it does not.</summary>
    public long? Expires => Binding.Length == OwnerBytes + sizeof(long)
        ? BinaryPrimitives.ReadInt64LittleEndian(Binding.Span[OwnerBytes..])
        : null;

    /// <summary>Returns the key with another <see cref="Expires"/>.</summary>
    public AccessKey Expiring(long? time)
    {
        if (time is null) { return this with { Binding = Owner }; }
        byte[] binding = new byte[OwnerBytes + sizeof(long)];
        Owner.CopyTo(binding);
        BinaryPrimitives.WriteInt64LittleEndian(binding.AsSpan(OwnerBytes), time.Value);
        return this with { Binding = binding };
    }

    /// <summary>Returns the id, so that the secret never reaches a log.</summary>
    public override string ToString() => Id;

    /// <summary>Reads the form that commands and rows share. A failure shows in the reader.</summary>
    internal static AccessKey Read(ref ByteReader from)
    {
        var key = new AccessKey(
            Text(ref from, MaxFieldBytes), Text(ref from, MaxFieldBytes), Text(ref from, MaxUserBytes),
            from.Raw(from.ReadCount(MaxFieldBytes)).ToArray(), unchecked((long)from.VarUInt()));
        if (key.Created is < 0 or > MaxCreated) { from.Raw(-1); }
        return key;
    }

    /// <summary>Appends the key, with its secret.</summary>
    public void Write(ByteWriter to)
    {
        ArgumentNullException.ThrowIfNull(to);
        to.Text(Id);
        to.Text(Secret);
        to.Text(User);
        to.Bytes(Binding.Span);
        to.VarUInt(unchecked((ulong)Created));
    }

    private static string Text(ref ByteReader from, int maxBytes)
    {
        ReadOnlySpan<byte> bytes = from.Raw(from.ReadCount(maxBytes));
        if (!Utf8.IsValid(bytes)) { from.Raw(-1); }
        return Encoding.UTF8.GetString(bytes);
    }
}
