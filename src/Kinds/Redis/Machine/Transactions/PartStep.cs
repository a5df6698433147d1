using System.Collections.Immutable;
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
        Unchanged = 4,
        Replace = 5,
        ExpectedHash = 6,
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
            Kind.Expected or Kind.ExpectedHash when words.TryRead(bytes, ref reader) =>
                new Expected(database, words, reader.Bytes().ToArray()) { IsHash = kind == Kind.ExpectedHash },
            Kind.Watched => new Watched(database, reader.Bytes().ToArray(), reader.VarUInt()),
            Kind.Unchanged => new Unchanged(database, reader.Bytes().ToArray(), reader.U64()),
            Kind.Replace =>
                new Replace(database, reader.Bytes().ToArray(), KeyCopy.Read(ref reader), ReadEvents(ref reader)),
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

    private static ImmutableArray<(EventKind Kind, byte[] Name)> ReadEvents(ref ByteReader reader)
    {
        var events = new List<(EventKind, byte[])>();
        for (int left = reader.ReadCount(reader.Remaining); left > 0 && !reader.Failed; left--)
        {
            events.Add(((EventKind)reader.ReadCount(int.MaxValue), reader.Bytes().ToArray()));
        }

        return [.. events];
    }

    /// <summary>Runs a command. Its reply is a result of the part. An error aborts only a strict part.</summary>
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
    /// <param name="Reply">
    /// In RESP2, with bulk strings for simple strings, for a null array and, in a strict part, for integers.
    /// </param>
    public sealed record Expected(int Database, Arguments Words, ReadOnlyMemory<byte> Reply) : Command(Database, Words)
    {
        /// <summary>
        /// True if the reply must be a string whose SHA-256 is <see cref="Reply"/>. It needs
        /// <see cref="FeatureLevel.HashConditions"/>.
        /// </summary>
        public bool IsHash { get; init; }

        /// <inheritdoc/>
        public override bool IsCondition => true;

        private protected override void WriteRest(ByteWriter to)
        {
            to.U8((byte)(IsHash ? Kind.ExpectedHash : Kind.Expected));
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

    /// <summary>Holds if a key is as a <see cref="KeyExport"/> has read it.</summary>
    /// <param name="Database">The database.</param>
    /// <param name="Key">The key.</param>
    /// <param name="Fingerprint">See <see cref="KeyCopy.Fingerprint"/>.</param>
    public sealed record Unchanged(int Database, ReadOnlyMemory<byte> Key, ulong Fingerprint) : OfKey(Database, Key)
    {
        /// <inheritdoc/>
        public override bool IsCondition => true;

        private protected override void WriteRest(ByteWriter to)
        {
            to.U8((byte)Kind.Unchanged);
            to.Bytes(Key.Span);
            to.U64(Fingerprint);
        }
    }

    /// <summary>Stores what a <see cref="ScratchMachine"/> has made of a key. It has no reply.</summary>
    /// <param name="Database">The database.</param>
    /// <param name="Key">The key.</param>
    /// <param name="Value">The new value.</param>
    /// <param name="Events">The keyspace events of the commands that made it.</param>
    public sealed record Replace(
        int Database, ReadOnlyMemory<byte> Key, KeyCopy Value, ImmutableArray<(EventKind Kind, byte[] Name)> Events)
        : OfKey(Database, Key)
    {
        internal void Apply(Dataset data)
        {
            data.Begin();
            Entry entry = data.Open(Database, Key);
            Value.Store(data, entry);
            foreach ((EventKind kind, byte[] name) in Events) { data.Notify(kind, name, entry); }
        }

        private protected override void WriteRest(ByteWriter to)
        {
            to.U8((byte)Kind.Replace);
            to.Bytes(Key.Span);
            Value.Write(to);
            to.VarUInt((ulong)Events.Length);
            foreach ((EventKind kind, byte[] name) in Events)
            {
                to.VarUInt((ulong)kind);
                to.Bytes(name);
            }
        }
    }
}
