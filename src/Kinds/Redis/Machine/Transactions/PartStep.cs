using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>A condition or an operation of a <see cref="RedisPart"/>.</summary>
/// <param name="Database">The database that it is about.</param>
public abstract record PartStep(int Database)
{
    private enum Kind : byte
    {
        Command = 1,
        Expected = 2,
        Watched = 3,
    }

    /// <summary>True if it decides whether the transaction commits, and changes nothing.</summary>
    public virtual bool IsCondition => false;

    /// <summary>Reads a step. Returns null if it is malformed.</summary>
    internal static PartStep? Read(ReadOnlyMemory<byte> bytes, ref ByteReader reader)
    {
        (int database, var kind, var words) = (reader.U8(), (Kind)reader.U8(), new Arguments());
        PartStep? step = kind switch
        {
            Kind.Command when words.TryRead(bytes, ref reader) => new Command(database, words),
            Kind.Expected when words.TryRead(bytes, ref reader) =>
                new Expected(database, words, reader.Bytes().ToArray()),
            Kind.Watched => new Watched(database, reader.Bytes().ToArray(), reader.VarUInt()),
            _ => null,
        };
        return reader.Failed || database >= StateHead.Databases ? null : step;
    }

    internal void Write(ByteWriter to)
    {
        to.U8((byte)Database);
        WriteRest(to);
    }

    private protected abstract void WriteRest(ByteWriter to);

    /// <summary>Runs a command. Its reply is a result of the part, even if it is an error.</summary>
    /// <param name="Database">The database.</param>
    /// <param name="Words">The command.</param>
    public record Command(int Database, Arguments Words) : PartStep(Database)
    {
        private protected override void WriteRest(ByteWriter to)
        {
            to.U8((byte)Kind.Command);
            Words.Write(to);
        }
    }

    /// <summary>Holds if a read-only command has this reply.</summary>
    /// <param name="Database">The database.</param>
    /// <param name="Words">The command.</param>
    /// <param name="Reply">In RESP2, with bulk strings for simple strings and for a null array.</param>
    public sealed record Expected(int Database, Arguments Words, ReadOnlyMemory<byte> Reply) : Command(Database, Words)
    {
        /// <inheritdoc/>
        public override bool IsCondition => true;

        private protected override void WriteRest(ByteWriter to)
        {
            to.U8((byte)Kind.Expected);
            Words.Write(to);
            to.Bytes(Reply.Span);
        }
    }

    /// <summary>A step about one key.</summary>
    /// <param name="Database">The database.</param>
    /// <param name="Key">The key.</param>
    public abstract record OfKey(int Database, ReadOnlyMemory<byte> Key) : PartStep(Database);

    /// <summary>Holds if a key has not been touched since WATCH.</summary>
    /// <param name="Database">The database.</param>
    /// <param name="Key">The key.</param>
    /// <param name="Version">What <see cref="StructureReader.ChangeOf"/> returned.</param>
    public sealed record Watched(int Database, ReadOnlyMemory<byte> Key, ulong Version) : OfKey(Database, Key)
    {
        /// <inheritdoc/>
        public override bool IsCondition => true;

        private protected override void WriteRest(ByteWriter to)
        {
            to.U8((byte)Kind.Watched);
            to.Bytes(Key.Span);
            to.VarUInt(Version);
        }
    }
}
