using System.Buffers.Binary;
using System.Numerics;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The bytes of replies for which the door of a <see cref="CommandBatch"/> has memory. The machine undoes the command
/// or transaction that exceeds them, stops as at a lock, and reports the size. It needs
/// <see cref="FeatureLevel.ReplyLimits"/>.
/// </summary>
/// <remarks>
/// Both sizes are powers of two, and are sent as exponents: the limit in a byte behind the batch's database, and the
/// needed size in five bits of the count that ends the reply. That byte also holds
/// <see cref="CommandBatch.MayDecline"/>, and its exponent is 0 if the batch has no limit.
/// </remarks>
public static class ReplyLimit
{
    /// <summary>A bit beside the database in the command: the limit follows.</summary>
    internal const int Flag = 0x10;

    /// <summary>A bit beside the limit: <see cref="CommandBatch.MayDecline"/>.</summary>
    internal const int MayDecline = 0x20;

    /// <summary>The bits of the reply's count that have the needed size.</summary>
    internal const uint NeededBits = 0x1FU << NeededShift;

    private const int NeededShift = 24;
    private const int Offset = 3;
    private const int ExponentBits = 0x1F;

    /// <summary>True if a command's reply may contain stored data, and so may have any size.</summary>
    public static bool Concerns(CommandSpec spec, Arguments words) =>
        spec.IsReadOnly || spec.IsPoll || words.Count >= spec.ScopeFromWords || spec.Name switch
        {
            "set" => words.Count > 3 && words.Has("GET"u8),
            "getset" or "getex" or "json.arrpop" => true,
            _ => false,
        };

    /// <summary>Changes the limit of an encoded batch, if it has one.</summary>
    public static void Change(ByteWriter command, long bytes)
    {
        if (OptionsOf(command.Written) is var options && (options & ExponentBits) != 0)
        {
            command.Patch(Offset, 1)[0] = (byte)((options & ~ExponentBits) | Encode(bytes));
        }
    }

    /// <summary>Returns the limit that the rest of a batch needs; 0 if the limit has not stopped it.</summary>
    public static long NeededIn(ReadOnlySpan<byte> reply)
    {
        if ((reply[0] & CommandBatch.Part) == 0) { return 0; }
        uint bits = BinaryPrimitives.ReadUInt32LittleEndian(reply[^sizeof(uint)..]) & NeededBits;
        return bits == 0 ? 0 : 1L << (int)(bits >> NeededShift);
    }

    /// <summary>Encodes a limit, which is rounded down.</summary>
    internal static byte Encode(long bytes) => (byte)BitOperations.Log2((ulong)bytes);

    /// <summary>Reads the limit behind a batch's database; null if there is none.</summary>
    internal static long? Read(int database, ref ByteReader reader) =>
        (database & Flag) != 0 && (reader.U8() & ExponentBits) is > 0 and var exponent ? 1L << exponent : null;

    /// <summary>Returns the byte with the limit of an encoded batch, or 0 if it has none.</summary>
    internal static int OptionsOf(ReadOnlySpan<byte> command) =>
        command is [_, _, var database, var options, ..] && (database & Flag) != 0 ? options : 0;

    /// <summary>Returns the bits of the reply's count for a needed size, which is rounded up.</summary>
    internal static uint BitsOf(long needed) => needed == 0 ? 0 : (Encode(needed) + 1U) << NeededShift;
}
