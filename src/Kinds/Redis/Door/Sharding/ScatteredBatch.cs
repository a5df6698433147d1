using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Commands that came together, for several groups of a keyspace: parts them, and puts the replies together in the order of the commands.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="isWriting">Whether groups do them in their logs, or from views.</param>
/// <param name="protocol">2 or 3.</param>
/// <param name="seed">For choices of chance.</param>
internal sealed class SpreadBatch(Keyspace keyspace, bool isWriting, int protocol, ulong seed)
{
    // A command that is taken apart repeats its path for each key. These limit the copies.
    private const int MaxRepeatedBytes = 8 * 1024 * 1024;
    private const long MaxGrowth = 64;

    private readonly SortedDictionary<ShardId, GroupBatch> _groups = [];
    private readonly List<Command> _commands = [];
    private readonly Queue<GroupBatch> _pieces = new(); // Who does those of all commands that are not answered yet.
    private readonly ByteWriter _joined = new();
    private int _next; // The command whose replies are looked at.
    private int _seen; // Of these.
    private long _sum;
    private byte[]? _error;
    private Prng? _random;

    /// <summary>In whose name they come.</summary>
    public required AccessUser User { get; init; }

    /// <summary>If it is given, clients are told which other node leads the group of a key.</summary>
    public ClusterMap? Map { get; init; }

    /// <summary>The shards that the commands with <see cref="CommandTraits.ListsKeys"/> cover.</summary>
    public ImmutableArray<KeyspaceGroup> Listed { get; init; } = keyspace.Groups;

    /// <summary>Whether groups are told which slots they are believed to have.</summary>
    public bool TellsSlots { get; init; }

    /// <summary>If set, it gets each group's commands in place of <see cref="GroupBatch.Batch"/>.</summary>
    public Action<KeyspaceGroup, Arguments>? Added { get; init; }

    /// <inheritdoc cref="CommandBatch.MayCrossSlots"/>
    public bool MayCrossSlots { get; init; }

    /// <summary>The group whose reply <see cref="TryAnswer"/> has lacked.</summary>
    public GroupBatch Awaited => _pieces.Peek();

    /// <summary>True if that is the reply to the last command.</summary>
    public bool AwaitsLast => _next == _commands.Count - 1;

    /// <summary>What the user was refused here.</summary>
    public List<AccessDenial> Denials { get; } = [];

    /// <summary>Who has something to do.</summary>
    public IEnumerable<GroupBatch> Groups => _groups.Values;

    /// <summary>The slot of the group that does a command as a whole; less than 0 if none does.</summary>
    public static int SlotOf(CommandSpec spec, Arguments words)
    {
        int slot = CommandSlot.Of(spec, words);
        bool isOfFirst = spec.Spread is SpreadForm.Whole or SpreadForm.First ||
            (spec.HasAny(CommandTraits.ChangesSettings) && !IsLimit(words));
        return slot != CommandSlot.None ? slot : isOfFirst ? 0 : CommandSlot.None;
    }

    /// <summary>True of a CONFIG SET that is about the limit of memory, of which each group has its part. All other settings are the first group's.</summary>
    public static bool IsLimit(Arguments words) => words.Has("maxmemory"u8) || words.Has("maxmemory-policy"u8);

    /// <summary>Adds a command.</summary>
    public void Add(Arguments words)
    {
        CommandSpec spec = CommandTable.Resolve(words)!;
        int slot = SlotOf(spec, words);
        if (slot >= 0)
        {
            if (Map?.Redirect(slot) is { } moved && CommandSlot.Of(spec, words) >= 0) { Refuse(moved); }
            else { AddWhole(spec, words, slot); }
        }
        else if (spec.Spread == SpreadForm.Cursor) { AddScan(spec, words); }
        else if (spec.Spread == SpreadForm.Never)
        {
            Refuse(
                $"ERR '{spec.Name}' is not supported in a sharded keyspace, because it cannot run atomically across "
                + "shards; use a keyspace without --shards");
        }
        else if (spec.Spread is SpreadForm.Whole or SpreadForm.First) { Refuse(CommandSlot.Crossed); }
        else if (User.Judge(spec, words) is { } denial)
        {
            // Or those keys that he has the right to would be done.
            Denials.Add(denial);
            Refuse(denial.Error);
        }
        else if (slot == CommandSlot.None) { AddToAll(spec, words); }
        else { AddByKeys(spec, words); }
    }

    /// <summary>Writes the replies that are there, in order.</summary>
    /// <returns>False if some are still to come: the groups have to go on.</returns>
    public bool TryAnswer(ReplyWriter to)
    {
        for (; _next < _commands.Count; _next++)
        {
            Command command = _commands[_next];
            for (; _seen < command.Pieces; _seen++)
            {
                if (!_pieces.Peek().TryTake(out ReadOnlySpan<byte> reply)) { return false; }
                _pieces.Dequeue();
                Take(command, reply);
            }

            Answer(command, to);
            (_seen, _sum, _error) = (0, 0, null);
            _joined.Clear();
        }

        return true;
    }

    /// <summary>Says which slots the other groups may have used for commands after the awaited one.</summary>
    public Func<int, bool>? UsedLater()
    {
        HashSet<int> slots =
        [
            .. _commands.Skip(_next + 1)
                .Where(command => command.Pieces > 0 && (command.Slot < 0 || !Awaited.Slots.Contains(command.Slot)))
                .Select(static command => command.Slot),
        ];
        return slots.Count == 0 ? null : slots.Contains(CommandSlot.Several) ? static _ => true : slots.Contains;
    }

    private void Take(in Command command, ReadOnlySpan<byte> reply)
    {
        if (reply[0] == (byte)'-' && command.Form is not (SpreadForm.Whole or SpreadForm.Cursor))
        {
            _error ??= reply.ToArray();
            return;
        }

        switch (command.Form)
        {
            case SpreadForm.Sum:
                _sum += NumberIn(reply);
                break;
            case SpreadForm.Join:
                _sum += NumberIn(reply);
                _joined.Raw(reply[RespScan.EndOfLine(reply, 0)..]);
                break;
            case SpreadForm.Any:
                if (reply.SequenceEqual("$-1\r\n"u8) || reply.SequenceEqual("_\r\n"u8)) { break; }
                if ((_random ??= new Prng(seed)).Below((int)++_sum) > 0) { break; } // Each is as likely as the others.
                _joined.Clear();
                _joined.Raw(reply);
                break;
            case SpreadForm.Least when _joined.Length == reply.Length:
                Span<byte> least = _joined.Patch(0, reply.Length); // Replies differ in 0 and 1 alone.
                for (int i = 0; i < least.Length; i++) { least[i] = Math.Min(least[i], reply[i]); }
                break;
            case SpreadForm.Cursor when command.Next > 0 && reply.StartsWith(EndOfScan):
                ReplyWriter page = new(_joined);
                page.Array(2);
                page.BulkInteger(command.Next);
                _joined.Raw(reply[EndOfScan.Length..]);
                break;
            default:
                _joined.Clear();
                _joined.Raw(reply);
                break;
        }
    }

    private static ReadOnlySpan<byte> EndOfScan => "*2\r\n$1\r\n0\r\n"u8;

    private void Answer(in Command command, ReplyWriter to)
    {
        if (command.Error is not null) { to.Error(command.Error); }
        else if (_error is not null) { to.Bytes.Raw(_error); }
        else if (command.Form == SpreadForm.Sum) { to.Integer(_sum); }
        else if (command.Form == SpreadForm.Any && _joined.Length == 0) { to.Null(); }
        else
        {
            if (command.Form == SpreadForm.Join) { to.Array(_sum); }
            to.Bytes.Raw(_joined.Written);
        }
    }

    private void Refuse(string error) => _commands.Add(new(SpreadForm.Whole, 0, error));

    private void AddWhole(CommandSpec spec, Arguments words, int slot, long next = 0)
    {
        AddPiece(spec, words, keyspace.GroupOf(slot));
        _commands.Add(new(spec.Spread == SpreadForm.Cursor ? SpreadForm.Cursor : SpreadForm.Whole, 1, null, next)
        {
            Slot = spec.Spread == SpreadForm.Cursor ? CommandSlot.Several : slot,
        });
    }

    // A scan finishes the shard that it has begun, even if another member leads that shard by now.
    private void AddScan(CommandSpec spec, Arguments words)
    {
        if (words[1] is [(byte)'0'] && Listed[0].Slots.First is > 0 and var first)
        {
            byte[][] moved = [.. Enumerable.Range(0, words.Count).Select(i => words[i].ToArray())];
            moved[1] = Encoding.ASCII.GetBytes(CommandSlot.CursorAt(first).ToString(CultureInfo.InvariantCulture));
            words = new Arguments();
            words.Set(moved);
        }

        int at = CommandSlot.OfCursor(words[1]);
        int next = Listed.Select(static group => group.Slots.First).FirstOrDefault(slot => slot > at);
        AddWhole(spec, words, at, CommandSlot.CursorAt(next));
    }

    private void AddToAll(CommandSpec spec, Arguments words)
    {
        ImmutableArray<KeyspaceGroup> groups = spec.HasAny(CommandTraits.ListsKeys) ? Listed : keyspace.Groups;
        foreach (KeyspaceGroup group in groups) { AddPiece(spec, words, group); }
        _commands.Add(new(spec.Spread, groups.Length));
    }

    // A command for each key, with what is behind it, as of MSET.
    private void AddByKeys(CommandSpec spec, Arguments words)
    {
        int step = spec.KeyStep;
        if ((words.Count - 1) % step != 0)
        {
            Refuse($"ERR wrong number of arguments for '{spec.Name}' command");
            return;
        }

        int end = words.Count + spec.LastKey + 1; // Each command gets the words after the keys, such as a JSON path.
        if (end < words.Count && (long)words[end].Length * end > Math.Min(MaxRepeatedBytes, MaxGrowth * words.Length))
        {
            Refuse("ERR the path is too long for so many keys of several slots: send fewer keys");
            return;
        }

        for (int i = 1; i < end; i += step)
        {
            var piece = new Arguments();
            int[] places = [0, .. Enumerable.Range(i, step), .. Enumerable.Range(end, words.Count - end)];
            piece.Set([.. places.Select(place => words[place].ToArray())]);
            AddPiece(spec, piece, keyspace.GroupOf(KeySlot.Of(words[i])));
        }

        _commands.Add(new(spec.Spread, (end - 1) / step));
    }

    private void AddPiece(CommandSpec spec, Arguments words, in KeyspaceGroup of)
    {
        if (!_groups.TryGetValue(of.Shard, out GroupBatch? group))
        {
            _groups[of.Shard] = group = new GroupBatch(of, protocol) { Batch = { TellsUser = of.Shard != keyspace.Shard, LastSlot = TellsSlots ? of.Slots.Last : null } };
        }

        if (Added is { } added) { added(of, words); }
        else { group.Batch.Add(words); }
        group.Specs.Add(spec);
        group.Batch.MayCrossSlots |= MayCrossSlots && ScriptRoutes.Concerns(spec);

        // Reads that ride along with writes of other groups take a view.
        group.IsWriting |= isWriting && (!spec.IsReadOnly || spec.HasAny(CommandTraits.Scripting));
        _pieces.Enqueue(group);
    }

    private static long NumberIn(ReadOnlySpan<byte> reply) => long.Parse(reply[1..(RespScan.EndOfLine(reply, 0) - 2)], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    private readonly record struct Command(SpreadForm Form, int Pieces, string? Error = null, long Next = 0)
    {
        public int Slot { get; init; } = CommandSlot.Several;
    }
}

/// <summary>What one group does of them, and its replies that were not sent yet.</summary>
/// <param name="group">The group, as it was when they were parted.</param>
/// <param name="protocol">2 or 3.</param>
internal sealed class GroupBatch(KeyspaceGroup group, int protocol)
{
    /// <summary>The slots that it had then.</summary>
    public SlotRange Slots => group.Slots;

    /// <summary>True if the group has other slots by now: it has done nothing of what is left.</summary>
    public bool IsElsewhere { get; set; }

    /// <summary>True if the next command has met the lock of a transaction.</summary>
    public bool IsLocked { get; private set; }

    /// <summary>True if the next command is a script that must run across slots.</summary>
    public bool CrossesSlots { get; set; }

    /// <summary>The group's shard.</summary>
    public ShardId Shard => group.Shard;

    /// <summary>Commands that are not done yet.</summary>
    public CommandBatch Batch { get; } = new();

    /// <summary>The lines in the table of these, and of those before.</summary>
    public List<CommandSpec> Specs { get; } = [];

    /// <summary>Whether the log does them.</summary>
    public bool IsWriting { get; set; }

    /// <summary>Replies, with those that were sent.</summary>
    public ByteWriter Replies { get; } = new();

    /// <summary>Bytes of them that were sent.</summary>
    public int Sent { get; private set; }

    /// <summary>The others.</summary>
    public int Unsent => Replies.Length - Sent;

    /// <summary>Gives back the room of those that were sent.</summary>
    public void ForgetSent()
    {
        if (Sent == 0) { return; }
        byte[] rest = Replies.Written[Sent..].ToArray();
        Replies.Clear();
        Replies.Raw(rest);
        Sent = 0;
    }

    /// <summary>Takes the machine's reply.</summary>
    /// <returns>False if what was done has none that is whole.</returns>
    public bool Take(ReadOnlySpan<byte> reply, out bool hasRead)
    {
        hasRead = (reply[0] & CommandBatch.HasRead) != 0;
        if ((reply[0] & CommandBatch.Cut) != 0) { return false; }
        bool isPart = (reply[0] & CommandBatch.Part) != 0;
        Replies.Raw(isPart ? reply[1..^4] : reply[1..]);
        bool isLocked = false;
        int part = isPart ? CommandBatch.CountIn(reply, out isLocked) : 0;
        (IsLocked, IsElsewhere) = (isLocked, isPart && part == 0 && !isLocked);
        CrossesSlots = CommandBatch.CrossesSlotsIn(reply);
        if (isPart) { Batch.Skip(part); }
        else { Batch.Clear(); }
        return true;
    }

    /// <summary>Says the same of all that is not done.</summary>
    public void Refuse(string error)
    {
        var reply = new ReplyWriter(Replies) { Protocol = protocol };
        for (int left = Batch.Count; left > 0; left--) { reply.Error(error); }
        Batch.Clear();
    }

    /// <summary>Takes the next reply, if it is there. It is valid until something else happens here.</summary>
    public bool TryTake(out ReadOnlySpan<byte> reply)
    {
        reply = default;
        if (Unsent == 0) { return false; }
        int end = RespScan.EndOfReply(Replies.Written, Sent);
        reply = Replies.Written[Sent..end];
        Sent = end;
        if (Unsent > 0) { return true; }
        Replies.Clear(); // The bytes stay where they are until others come.
        Sent = 0;
        return true;
    }
}
