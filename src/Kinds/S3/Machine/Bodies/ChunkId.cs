using Quorate.Core;

namespace Quorate.S3.Machine.Bodies;

/// <summary>Identifies a chunk, whose bytes never change.</summary>
/// <param name="Body">The body that the chunk is a part of.</param>
/// <param name="Number">Unique within the body. Each attempt to write a chunk takes a new number.</param>
public readonly record struct ChunkId(BodyId Body, uint Number)
{
    /// <summary>The length of an encoded id.</summary>
    public const int Bytes = BodyId.Bytes + sizeof(uint);

    /// <summary>Reads an id. A failure shows in the reader.</summary>
    public static ChunkId Read(ref ByteReader reader) => new(BodyId.Read(ref reader), reader.U32());

    /// <summary>Writes the id.</summary>
    public void Write(ByteWriter writer)
    {
        Body.Write(writer);
        writer.U32(Number);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Body}-{Number:x}";
}
