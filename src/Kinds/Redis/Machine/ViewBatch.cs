using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A command of the log (<see cref="CommandBatch.Write"/>) that only reads or polls, so that a view may answer it as
/// the machine would. It is for a group that does not know the keyspace's users.
/// </summary>
public sealed class ViewBatch
{
    private const int Known = CommandBatch.Resp3 | CommandBatch.Named | CommandBatch.HasOrigin | CommandBatch.Own | CommandBatch.Told | CommandBatch.HasLast;

    private readonly CommandBatch _batch = new();
    private readonly List<CommandSpec> _specs = [];
    private readonly AccessUser? _user;
    private readonly int _database;
    private readonly int _protocol;
    private readonly int? _last; // CommandBatch.LastSlot.

    private ViewBatch(int database, int protocol, AccessUser? user, int? last) => (_database, _protocol, _user, _last) = (database, protocol, user, last);

    /// <inheritdoc cref="StructureReader.Room"/>
    public IReplyRoom? Room { get; set; }

    /// <inheritdoc cref="StructureReader.ConsumerPolls"/>
    public IConsumerPolls? ConsumerPolls { get; set; }

    /// <summary>The commands that have not run.</summary>
    public CommandBatch Batch => _batch;

    /// <summary>The specs of all commands.</summary>
    public IReadOnlyList<CommandSpec> Specs => _specs;

    /// <summary>The connection's database.</summary>
    public int Database => _database;

    /// <summary>True if it has a poll, and therefore may change something.</summary>
    public bool HasPolls => _specs.Exists(static spec => spec.IsPoll);

    /// <summary>True if the last run has stopped because a reply got no room.</summary>
    public bool LacksRoom { get; private set; }

    /// <inheritdoc cref="Dataset.UsedSlots"/>
    public ulong UsedSlots { get; private set; }

    /// <summary>Reads one; null if the log has to do it.</summary>
    public static ViewBatch? Of(ReadOnlyMemory<byte> command)
    {
        if (CommandBatch.MayDeclineIn(command.Span)) { return null; }
        var reader = new ByteReader(command.Span);
        byte format = reader.U8();
        int flags = reader.U8();
        int database = reader.U8();
        long? limit = ReplyLimit.Read(database, ref reader);
        database &= ~ReplyLimit.Flag;
        if (format != CommandBatch.Format || (flags & ~Known) != 0 || (flags & (CommandBatch.Own | CommandBatch.Told)) == 0 || database >= StateHead.Databases) { return null; }
        if ((flags & CommandBatch.HasOrigin) != 0) { reader.VarUInt(); }
        int? last = (flags & CommandBatch.HasLast) != 0 ? reader.ReadCount(SlotRange.Count) : null;
        string name = AccessUser.Default;
        if ((flags & CommandBatch.Named) != 0)
        {
            name = Encoding.Latin1.GetString(reader.Bytes());
            reader.VarUInt();
        }

        AccessUser? user = (flags & CommandBatch.Told) == 0 ? null : AccessUser.Read(name, made: 0, version: 0, Encoding.Latin1.GetString(reader.Bytes()));
        var read = new ViewBatch(database, (flags & CommandBatch.Resp3) != 0 ? 3 : 2, user, last);
        read._batch.MaxReplyBytes = limit;
        if (reader.VarUInt() > 0) { return null; } // Keys that are watched.
        var words = new Arguments();
        while (reader.Remaining > 0)
        {
            if (!words.TryRead(command, ref reader) || CommandTable.Resolve(words) is not { } spec || !IsForViews(spec)) { return null; }
            read._batch.Add(words);
            read._specs.Add(spec);
        }

        return read._specs.Count > 0 ? read : null;
    }

    private static bool IsForViews(CommandSpec spec) => (spec.IsReadOnly && spec.Group != "scripting") || spec.IsPoll
        || spec.Name is "cluster|countkeysinslot" or "cluster|getkeysinslot";

    /// <summary>Answers it, or as much of it as is enough at once.</summary>
    /// <param name="view">As fresh as the client demands.</param>
    /// <param name="clock">As <see cref="StructureReader"/>'s.</param>
    /// <param name="unixTime">As above.</param>
    /// <param name="seed">As above.</param>
    /// <param name="enough">Bytes of replies after which the rest has to be sent again.</param>
    /// <param name="reply">Gets what the machine would reply.</param>
    /// <returns>False: the log has to do it.</returns>
    public bool TryRun(IReadView view, long clock, long unixTime, ulong seed, int enough, ByteWriter reply)
    {
        var reader = new StructureReader(view, clock, unixTime, seed, _user, isNew: false, GroupKind.Other, _last);
        if (reader.IsElsewhere)
        {
            reply.U8((byte)(_database | CommandBatch.Part));
            reply.U32(0);
            return true;
        }

        int count = _batch.Count;
        reply.U8(0);
        (reader.Room, reader.IsLinearizable, reader.ConsumerPolls) = (Room, true, ConsumerPolls);
        int database = reader.Run(_batch, _specs.ToArray(), _database, new ReplyWriter(reply) { Protocol = _protocol }, enough, out bool isDone);
        (LacksRoom, UsedSlots) = (reader.LacksRoom, reader.UsedSlots);
        int left = isDone ? 0 : _batch.Count;
        if (left == count) { return false; }
        if (reply.Length - 1 is var size && size > _batch.MaxReplyBytes)
        {
            reply.Clear(maxRetainedBytes: 0);
            reply.U8((byte)(_database | CommandBatch.Part));
            reply.U32(CommandBatch.Locked | ReplyLimit.BitsOf(size));
            return true;
        }

        reply.Patch(0, 1)[0] = (byte)(database | (left > 0 ? CommandBatch.Part : 0));
        if (left > 0) { reply.U32((uint)(count - left)); }
        return true;
    }
}
