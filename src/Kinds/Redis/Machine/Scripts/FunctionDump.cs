using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Libraries as bytes that another server takes, Redis too: for each an opcode and its code, then version and checksum, as of DUMP.</summary>
internal static class FunctionDump
{
    private const byte Opcode = 245; // RDB_OPCODE_FUNCTION2
    private const int Version = 10; // Of Redis 7.0, the first that has functions.
    private const int SealBytes = 2 + 8;

    /// <summary>Writes them.</summary>
    public static void Write(ByteWriter to, IEnumerable<byte[]> codes)
    {
        int begin = to.Length;
        foreach (byte[] code in codes)
        {
            to.U8(Opcode);
            RdbOutput.String(to, code);
        }

        RdbOutput.Seal(to, begin, Version);
    }

    /// <summary>Reads them; null if the bytes are none that were written so.</summary>
    public static List<byte[]>? Read(ReadOnlyMemory<byte> dump, bool hasRedis8)
    {
        ReadOnlySpan<byte> bytes = dump.Span;
        bool isRight = bytes.Length >= SealBytes &&
            RdbValue.IsKnownVersion(BinaryPrimitives.ReadUInt16LittleEndian(bytes[^SealBytes..]), hasRedis8) &&
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[^8..]) == Crc64.Add(0, bytes[..^8]);
        if (!isRight) { return null; }
        var codes = new List<byte[]>();
        var input = new RdbInput(dump[..^SealBytes]);
        var code = new ByteWriter();
        while (!input.AtEnd)
        {
            if (input.U8() != Opcode) { return null; }
            input.String(code);
            if (input.Failed || input.HasSkipped) { return null; }
            codes.Add(code.ToArray());
        }

        return codes;
    }
}
