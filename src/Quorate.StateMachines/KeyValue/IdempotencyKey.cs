using System.Buffers.Text;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// What a transaction does with an idempotency key, in its part of the keyspace <c>default</c>. It needs
/// <see cref="FeatureLevel.IdempotencyKeys"/>.
/// </summary>
/// <remarks>
/// The part is <c>2 | hash | owner u64 | epoch + 1 varuint, or 0 | a <see cref="KvPart"/>, or nothing</c>.
/// </remarks>
/// <param name="Hash">The hash of the key.</param>
/// <param name="Owner">The user, as in <see cref="ClientId.Owner"/>.</param>
/// <param name="Epoch">
/// The transaction commits only if the key is unused and has this epoch. Null asks whether the key is used, and
/// raises the epoch of an unused key, so that no earlier request can still commit.
/// </param>
public readonly record struct IdempotencyKey(UInt128 Hash, ulong Owner, int? Epoch)
{
    /// <summary>No key reaches this epoch, so a part with it only finds out whether the key is used.</summary>
    public const int MaxEpoch = int.MaxValue - 1;

    private const byte Format = 2; // A KvPart begins with 1.

    // Outcomes store these sentences.
    internal static ReadOnlySpan<byte> Used => "The idempotency key is used."u8;

    internal static ReadOnlySpan<byte> OtherEpoch => "The idempotency key has the epoch "u8;

    /// <summary>Hashes a key. No request's id has the same hash, because an id is valid UTF-8.</summary>
    /// <param name="keyspace">The keyspace that has checked the login.</param>
    /// <param name="key">The client's text.</param>
    public static UInt128 HashOf(string keyspace, string key)
    {
        var bytes = new ByteWriter();
        bytes.U8(0xFF);
        bytes.Text(keyspace);
        bytes.Text(key);
        return ClientId.Of(bytes.Written, []).Id;
    }

    /// <summary>True if a part was refused, or a question was answered, because the key is used.</summary>
    public static bool IsUsed(PartResult result) => result.Bytes.Span.SequenceEqual(Used);

    /// <summary>Returns the key's epoch if a part was refused because it named another one.</summary>
    public static int? EpochIn(PartResult result) => result.Bytes.Span.StartsWith(OtherEpoch)
        && Utf8Parser.TryParse(result.Bytes.Span[OtherEpoch.Length..], out int epoch, out _)
            ? epoch
            : null;

    /// <summary>Returns a part that has the key, and then the conditions and operations of another part.</summary>
    public ReadOnlyMemory<byte> Wrap(ReadOnlySpan<byte> part)
    {
        var to = new ByteWriter(part.Length + 40);
        to.U8(Format);
        to.U64((ulong)(Hash >> 64));
        to.U64(unchecked((ulong)Hash));
        to.U64(Owner);
        to.VarUInt(Epoch is { } epoch ? (ulong)epoch + 1 : 0);
        to.Raw(part);
        return to.WrittenMemory;
    }

    /// <summary>Removes the key from a part. A part without a well-formed key stays as it is.</summary>
    internal static IdempotencyKey? Unwrap(ref ReadOnlyMemory<byte> part)
    {
        var from = new ByteReader(part.Span);
        if (from.U8() != Format) { return null; }
        (var hash, ulong owner, int epoch) =
            (new UInt128(from.U64(), from.U64()), from.U64(), from.ReadCount(int.MaxValue));
        if (from.Failed) { return null; }
        part = part[from.Offset..];
        return new(hash, owner, epoch == 0 ? null : epoch - 1);
    }

    /// <summary>True if a part only asks about a key. A full disk must not hide an outcome.</summary>
    internal static bool IsQuestion(ReadOnlyMemory<byte> part) =>
        Unwrap(ref part) is { Epoch: null or MaxEpoch } && part.IsEmpty;

    /// <summary>The name of its lock. The console shows it without the first letter.</summary>
    internal byte[] LockName() => Encoding.UTF8.GetBytes($"nidempotency key {Hash:x32}");
}
