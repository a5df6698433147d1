using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Commands of one connection as one command of the log: done in order, with nobody's between them. Format u8 (20) | flags u8 | database u8 | origin varuint if a flag says so |
/// likewise, <see cref="LastSlot"/> varuint | if others do, the user: name bytes, <see cref="AccessUser.Made"/> varuint; and his rules, bytes | n varuint, n watched keys: database u8, key bytes, changed varuint | commands to the end: words,
/// see <see cref="Arguments.Write"/>. The reply: database u8 | the replies in RESP.
/// </summary>
public sealed class CommandBatch
{
    internal const byte Format = 0x20; // What begins with 1 is common to all kinds of keyspaces.
    /// <summary>A bit of the reply's first byte: what was done has no whole reply, so nobody can be told what became of it.</summary>
    public const int Cut = 0x80;

    /// <summary>
    /// A bit of the reply's first byte: the first commands were enough work for one command of the log. Its last four bytes are how many; the others are to be sent again. If it was none, the
    /// group has other slots than <see cref="LastSlot"/> says: they are for whoever has them.
    /// </summary>
    public const int Part = 0x40;

    /// <summary>A bit of the reply's first byte: a script has read keys.</summary>
    public const int HasRead = 0x20;

    /// <summary>A bit of the reply's first byte: the client may do nothing, since a newcomer has to show a password, or his user is no more.</summary>
    public const int IsNobody = 0x10;

    /// <summary>The bits of the reply's first byte that are the database.</summary>
    public const int DatabaseBits = 0x0F;

    /// <summary>The reply to a command that would take a job for a client that has closed.</summary>
    public const string LeftError = "ERR the client closed its connection while this command waited";

    /// <summary>A bit of the count that ends a <see cref="Part"/> reply: the next command has met a lock.</summary>
    internal const uint Locked = 1U << 31;

    /// <summary>A further bit of that count: the next command is a script that needs another slot.</summary>
    internal const uint Crosses = 1U << 30;

    /// <summary>A further bit of that count: the next command was declined (<see cref="MayDecline"/>).</summary>
    internal const uint Declined = 1U << 29;

    /// <summary>A bit beside the database in the command: <see cref="MayCrossSlots"/>.</summary>
    internal const int MayCross = 0x80;

    /// <summary>A further bit there: see <see cref="TryForbidGrowth"/>.</summary>
    internal const int WithoutGrowth = 0x40;

    /// <summary>A further bit there: see <see cref="MarkClientLeft"/>.</summary>
    internal const int ClientLeft = 0x20;

    internal const int Resp3 = 1;
    internal const int Transaction = 2;
    internal const int Named = 4; // Its user is not the default one.
    internal const int Newcomer = 8; // He has shown no password, and nothing was done for him yet.
    internal const int HasOrigin = 16;
    internal const int Own = 32; // The nodes' own: no user's rights count.
    internal const int Told = 64; // The user's rules come along, since the group does not know them.
    internal const int HasLast = 128;

    private readonly ByteWriter _watched = new(16);
    private readonly ByteWriter _commands = new();
    private int _watchedCount;

    /// <summary>How many commands it has.</summary>
    public int Count { get; private set; }

    /// <summary>True if a key is watched.</summary>
    public bool HasWatched => _watchedCount > 0;

    /// <summary>A number by which a client tells its own writes from those of others, where changes are told (<see cref="IChangeListener.Begins"/>); 0: none.</summary>
    public ulong Origin { get; set; }

    /// <summary>True if it is for a group that does not know the keyspace's users, as all but the first of several: then it tells what its own may do.</summary>
    public bool TellsUser { get; set; }

    /// <summary>
    /// The last of the slots that its group has, as far as is known: a split takes the last ones away, so it tells one state of a group's slots from another. Null: it is not said, and does not
    /// matter, except that a converted keyspace refuses a client's batch, whose door still believes in one shard.
    /// </summary>
    public int? LastSlot { get; set; }

    /// <summary>
    /// True if a script that leaves its slot ends the batch without an error, because the door can run it across slots.
    /// It needs <see cref="FeatureLevel.CrossSlotEffects"/>.
    /// </summary>
    public bool MayCrossSlots { get; set; }

    /// <summary>
    /// True if the pipeline ends before a blocking pop that finds nothing, and before a <see cref="RidingRead"/> that
    /// exceeds its budget. It needs <see cref="FeatureLevel.PartialPipelines"/>.
    /// </summary>
    public bool MayDecline { get; set; }

    /// <summary>Its <see cref="ReplyLimit"/>; null if it has none.</summary>
    public long? MaxReplyBytes { get; set; }

    /// <summary>Bytes that it has about.</summary>
    public int Length => _commands.Length + _watched.Length;

    /// <summary>Holds the commands. A door may replace its buffer.</summary>
    public ByteWriter Writer => _commands;

    internal ReadOnlyMemory<byte> Commands => _commands.WrittenMemory;

    /// <summary>Returns how many commands a reply with <see cref="Part"/> answers.</summary>
    /// <param name="reply">The machine's reply.</param>
    /// <param name="isLocked">True if the next command, or the transaction, must wait for a lock.</param>
    public static int CountIn(ReadOnlySpan<byte> reply, out bool isLocked)
    {
        uint count = BinaryPrimitives.ReadUInt32LittleEndian(reply[^sizeof(uint)..]);
        isLocked = (count & Locked) != 0;
        return (int)(count & ~(Locked | Crosses | Declined | ReplyLimit.NeededBits));
    }

    /// <summary>True if a reply says that the next command, or the transaction, must run across slots.</summary>
    public static bool CrossesSlotsIn(ReadOnlySpan<byte> reply) =>
        (reply[0] & Part) != 0 && (BinaryPrimitives.ReadUInt32LittleEndian(reply[^sizeof(uint)..]) & Crosses) != 0;

    /// <summary>True if a reply says that the machine has declined the next command.</summary>
    public static bool IsDeclinedIn(ReadOnlySpan<byte> reply) =>
        (reply[0] & Part) != 0 && (BinaryPrimitives.ReadUInt32LittleEndian(reply[^sizeof(uint)..]) & Declined) != 0;

    /// <summary>Forgets all of it.</summary>
    /// <param name="maxKeptBytes">A larger buffer is released.</param>
    public void Clear(int maxKeptBytes = 64 * 1024)
    {
        _watched.Clear();
        _watchedCount = 0;
        _commands.Clear(maxRetainedBytes: maxKeptBytes);
        Count = 0;
        (LastSlot, MayCrossSlots, MayDecline) = (null, false, false);
    }

    /// <summary>Frees the memory of the commands, which <see cref="Write"/> has copied.</summary>
    public void ReleaseCommands() => _commands.Clear(maxRetainedBytes: 64 * 1024);

    /// <summary>Takes the released commands back from that copy.</summary>
    public void RestoreCommands(ReadOnlySpan<byte> command)
    {
        var reader = new ByteReader(command);
        TrySkipHeader(ref reader, out _);
        _commands.Raw(command[reader.Offset..]);
    }

    /// <summary>Returns the watched keys.</summary>
    public PartStep.Watched[] ReadWatched()
    {
        var reader = new ByteReader(_watched.Written);
        var keys = new PartStep.Watched[_watchedCount];
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = new(reader.U8(), reader.Bytes().ToArray(), reader.VarUInt());
        }

        return keys;
    }

    /// <summary>Adds a command.</summary>
    public void Add(Arguments words)
    {
        words.Write(_commands);
        Count++;
    }

    /// <summary>Removes the first commands, which are done.</summary>
    public void Skip(int count)
    {
        var words = new Arguments();
        var reader = new ByteReader(_commands.Written);
        for (int i = 0; i < count; i++) { words.TryRead(_commands.WrittenMemory, ref reader); }
        Skip(count, reader.Offset);
    }

    /// <summary>Removes the first commands, which are done.</summary>
    /// <param name="count">How many.</param>
    /// <param name="length">Their bytes.</param>
    internal void Skip(int count, int length)
    {
        Count -= count;
        byte[] rest = ByteArrays.Copy(_commands.Written[length..]);
        _commands.Clear();
        _commands.Raw(rest);
    }

    /// <summary>Removes the last commands, and returns them as a new batch.</summary>
    public CommandBatch TakeLast(int count)
    {
        (var words, int offset) = (new Arguments(), 0);
        Count -= count;
        for (int i = 0; i < Count; i++) { Read(ref offset, words); }
        var last = new CommandBatch { Count = count };
        last._commands.Raw(_commands.Written[offset..]);
        _commands.Truncate(offset);
        return last;
    }

    /// <summary>Adds a key that must not have been changed since it was looked at, or nothing is done.</summary>
    /// <param name="database">Its database.</param>
    /// <param name="key">The key.</param>
    /// <param name="changed">What <see cref="StructureReader.ChangeOf"/> said.</param>
    public void Watch(int database, ReadOnlySpan<byte> key, LogIndex changed)
    {
        _watched.U8((byte)database);
        _watched.Bytes(key);
        _watched.VarUInt(changed.Value);
        _watchedCount++;
    }

    /// <summary>Shows each command. The words are valid during the call.</summary>
    public void ForEach(Action<Arguments> see)
    {
        var words = new Arguments();
        var reader = new ByteReader(_commands.Written);
        while (words.TryRead(_commands.WrittenMemory, ref reader)) { see(words); }
    }

    /// <summary>Reads the command at an offset, and moves the offset to the next one.</summary>
    public void Read(ref int offset, Arguments words)
    {
        ReadOnlyMemory<byte> rest = Commands[offset..];
        var reader = new ByteReader(rest.Span);
        bool isWhole = words.TryRead(rest, ref reader);
        Invariant.Holds(isWhole, $"a batch has no command at {offset}");
        offset += reader.Offset;
    }

    /// <summary>Returns the first commands. They are valid until the batch changes.</summary>
    public List<Arguments> First(int count)
    {
        var commands = new List<Arguments>(count);
        var reader = new ByteReader(_commands.Written);
        while (commands.Count < count)
        {
            commands.Add(new());
            commands[^1].TryRead(_commands.WrittenMemory, ref reader);
        }

        return commands;
    }

    /// <summary>Writes the command for the log.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="database">The connection's.</param>
    /// <param name="protocol">2 or 3.</param>
    /// <param name="isTransaction">True for EXEC: one reply with all others in it, null if a watched key was changed.</param>
    /// <param name="user">In whose name; null: the node's own, which may do everything.</param>
    /// <param name="isNew">True if he has shown no password, and no command of this connection was done yet: the default user may need one by now.</param>
    public void Write(ByteWriter to, int database, int protocol, bool isTransaction, AccessUser? user = null, bool isNew = false)
    {
        bool isTold = TellsUser && user is { IsUnlimited: false };
        bool isNamed = isTold || user is { Name: not AccessUser.Default } or { Made: not 0 };
        bool isOwn = user is null || (TellsUser && !isTold);
        to.U8(Format);
        to.U8((byte)((protocol == 3 ? Resp3 : 0) | (isTransaction ? Transaction : 0) | (isNamed ? Named : 0) | (isOwn ? Own : 0) | (isNew ? Newcomer : 0) | (Origin != 0 ? HasOrigin : 0) | (isTold ? Told : 0) | (LastSlot is null ? 0 : HasLast)));
        int options = ReplyLimit.Encode(MaxReplyBytes ?? 0) | (MayDecline ? ReplyLimit.MayDecline : 0);
        to.U8((byte)(database | (MayCrossSlots ? MayCross : 0) | (options == 0 ? 0 : ReplyLimit.Flag)));
        if (options != 0) { to.U8((byte)options); }
        if (Origin != 0) { to.VarUInt(Origin); }
        if (LastSlot is { } last) { to.VarUInt((ulong)last); }
        if (isNamed)
        {
            to.Bytes(Encoding.Latin1.GetBytes(user!.Name));
            to.VarUInt(user.Made);
        }

        if (isTold) { to.Bytes(Encoding.Latin1.GetBytes(user!.Rights)); }

        to.VarUInt((ulong)_watchedCount);
        to.Raw(_watched.Written);
        to.Raw(_commands.Written);
    }

    /// <summary>Reads the name and the <see cref="AccessUser.Made"/> of the user of a command of the log.</summary>
    public static (string Name, ulong Made) SenderOf(ReadOnlySpan<byte> command)
    {
        var reader = new ByteReader(command);
        reader.U8();
        int flags = reader.U8();
        if ((flags & Named) == 0) { return (AccessUser.Default, 0); }
        ReplyLimit.Read(reader.U8(), ref reader);
        if ((flags & HasOrigin) != 0) { reader.VarUInt(); }
        if ((flags & HasLast) != 0) { reader.VarUInt(); }
        return (Encoding.Latin1.GetString(reader.Bytes()), reader.VarUInt());
    }

    /// <summary>Reads the <see cref="Origin"/> of a command of the log. It is 0 for one that is no batch.</summary>
    public static ulong OriginOf(ReadOnlySpan<byte> command)
    {
        var reader = new ByteReader(command);
        if (reader.U8() != Format || (reader.U8() & HasOrigin) == 0) { return 0; }
        ReplyLimit.Read(reader.U8(), ref reader);
        return reader.VarUInt();
    }

    /// <summary>Reads the <see cref="MayDecline"/> of an encoded batch.</summary>
    internal static bool MayDeclineIn(ReadOnlySpan<byte> command) =>
        (ReplyLimit.OptionsOf(command) & ReplyLimit.MayDecline) != 0;

    /// <summary>Moves a reader to the first command of a batch. Returns false if the bytes are not a batch.</summary>
    internal static bool TrySkipHeader(ref ByteReader reader, out int database)
    {
        database = 0;
        if (reader.U8() != Format) { return false; }
        int flags = reader.U8();
        database = reader.U8();
        ReplyLimit.Read(database, ref reader);
        database &= DatabaseBits;
        if ((flags & HasOrigin) != 0) { reader.VarUInt(); }
        if ((flags & HasLast) != 0) { reader.VarUInt(); }
        if ((flags & Named) != 0)
        {
            reader.Bytes();
            reader.VarUInt();
        }

        if ((flags & Told) != 0) { reader.Bytes(); }
        for (int left = reader.ReadCount(reader.Remaining); left > 0 && !reader.Failed; left--)
        {
            reader.U8();
            reader.Bytes();
            reader.VarUInt();
        }

        return !reader.Failed;
    }

    /// <summary>
    /// Marks an encoded batch so that the quota admits it, and the machine undoes its scripts if they add data. It
    /// needs <see cref="FeatureLevel.QuotaScripts"/>. Returns false if the batch itself adds data.
    /// </summary>
    public static bool TryForbidGrowth(ByteWriter command)
    {
        if (TakesSpace(command.Written, isCertain: true)) { return false; }
        MemoryMarshal.AsMemory(command.WrittenMemory).Span[2] |= WithoutGrowth;
        return true;
    }

    /// <summary>
    /// Marks an encoded batch so that the machine refuses its pops, and undoes a script that may have taken a job. It
    /// needs <see cref="FeatureLevel.AbandonedPops"/>.
    /// </summary>
    public static void MarkClientLeft(ByteWriter command) => command.Patch(2, 1)[0] |= ClientLeft;

    /// <summary>True for a command that may write an existing value again, however large it is.</summary>
    internal static bool Rewrites(CommandSpec spec) => spec.Name is "getex" or "hgetex" || ExpiresFields(spec)
        || (spec.Group is "generic" or "json" && !spec.IsReadOnly && spec.Name is not ("del" or "unlink"));

    /// <summary>True for a command that may add data without bound. A field has one expiry time at most.</summary>
    internal static bool Grows(CommandSpec spec) => (spec.Flags & CommandFlags.DenyOom) != 0 && !ExpiresFields(spec);

    /// <summary>False if a command of the log only removes, or takes next to nothing.</summary>
    /// <param name="command">The command.</param>
    /// <param name="isCertain">True to leave out scripts, and commands that only write a value again.</param>
    internal static bool TakesSpace(ReadOnlySpan<byte> command, bool isCertain = false)
    {
        var reader = new ByteReader(command);
        if (!TrySkipHeader(ref reader, out _)) { return true; }
        while (reader.Remaining > 0)
        {
            int words = reader.ReadCount(reader.Remaining);
            CommandSpec? spec = CommandTable.Find(reader.Bytes());
            ReadOnlySpan<byte> second = words > 1 ? reader.Bytes() : default;
            ReadOnlySpan<byte> third = words > 2 ? reader.Bytes() : default;
            for (int i = 3; i < words && !reader.Failed; i++) { reader.Bytes(); }
            if (spec is { Subcommands.Count: > 0 }) { spec = spec.Subcommands.GetValueOrDefault(Encoding.Latin1.GetString(second).ToLowerInvariant()); }
            if (spec is null || Grows(spec) || (spec.Flags & CommandFlags.PubSub) != 0) { return true; }
            bool deletesDocument = spec.Name is "json.del" or "json.forget" && third is [] or [(byte)'$' or (byte)'.'];
            if (!isCertain && (spec.Group == "scripting" || (Rewrites(spec) && !deletesDocument))) { return true; }
        }

        return reader.Failed;
    }

    private static bool ExpiresFields(CommandSpec spec) =>
        spec.Name is "hexpire" or "hexpireat" or "hpexpire" or "hpexpireat";
}
