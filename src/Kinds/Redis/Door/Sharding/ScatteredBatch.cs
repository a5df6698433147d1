using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Divides a batch by shard, and merges the replies in order; see <see cref="Route.Scatter"/>.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="isWriting">True if the batch may write. Otherwise views answer it.</param>
/// <param name="protocol">2 or 3.</param>
/// <param name="seed">The seed of random choices.</param>
internal sealed class ScatteredBatch(Keyspace keyspace, bool isWriting, int protocol, ulong seed)
{
    // A command that is taken apart repeats its path for each key. These limit the copies.
    private const int MaxRepeatedBytes = 8 * 1024 * 1024;
    private const long MaxGrowth = 64;

    private readonly SortedDictionary<ShardId, ShardBatch> _parts = [];
    private readonly List<Command> _commands = [];
    private readonly Queue<ShardBatch> _pieces = new(); // The part that runs each piece of the unanswered commands.
    private readonly ByteWriter _joined = new();
    private int _next; // The command whose replies are being merged.
    private int _seen; // How many of its replies have been merged.
    private long _sum;
    private byte[]? _error;
    private bool _hasWritten;
    private Prng? _random;
    private ShardBatch? _nextPage; // Continues the SCAN whose replies are being merged.

    /// <summary>The user who has sent the commands.</summary>
    public required AccessUser User { get; init; }

    /// <summary>If set, a command gets MOVED when another member is the master of its keys.</summary>
    public ClusterMap? Map { get; init; }

    /// <summary>The shards that the commands with <see cref="CommandTraits.ListsKeys"/> cover.</summary>
    public ImmutableArray<KeyspaceGroup> Listed { get; init; } = keyspace.Groups;

    /// <summary>True if SCAN covers all shards, and not only <see cref="Listed"/>.</summary>
    public bool ScansAll { get; init; }

    /// <summary>See <see cref="SessionMap.ObjectionToListing"/>.</summary>
    public Func<CommandSpec, string?>? ObjectionToListing { get; init; }

    /// <summary>True if each part names the slots that its shard is believed to have.</summary>
    public bool SendsSlots { get; init; }

    /// <summary>If set, it gets each shard's commands in place of <see cref="ShardBatch.Batch"/>.</summary>
    public Action<KeyspaceGroup, Arguments>? Added { get; init; }

    /// <summary>True if only some shards have refused a write. Neither a result nor an error may answer it.</summary>
    public bool IsPartlyApplied => _error is not null && _hasWritten;

    /// <summary>The commands that the user's permissions have denied here.</summary>
    public List<AccessDenial> Denials { get; } = [];

    /// <summary>The part of each shard that has commands to run.</summary>
    public IEnumerable<ShardBatch> Parts => _nextPage is null ? _parts.Values : _parts.Values.Append(_nextPage);

    private ImmutableArray<KeyspaceGroup> Scanned => ScansAll ? keyspace.Groups : Listed;

    /// <summary>The slot whose shard runs the whole command, or a negative number if there is none.</summary>
    public static int SlotOf(CommandSpec spec, Arguments words)
    {
        int slot = CommandSlot.Of(spec, words);
        bool isOfFirst = spec.Spread is SpreadForm.Whole or SpreadForm.First ||
            (spec.HasAny(CommandTraits.ChangesSettings) && !IsLimit(words) && !words.Has("command-memory-limit"u8));
        return slot != CommandSlot.None ? slot : isOfFirst ? 0 : CommandSlot.None;
    }

    /// <summary>True if a CONFIG SET concerns a cache's memory limit, of which each shard has a part.</summary>
    public static bool IsLimit(Arguments words) => words.Has("maxmemory"u8) || words.Has("maxmemory-policy"u8);

    /// <summary>True for the null of either protocol.</summary>
    public static bool IsNull(ReadOnlySpan<byte> reply) =>
        reply.SequenceEqual("$-1\r\n"u8) || reply.SequenceEqual("_\r\n"u8);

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
        else if (BeginsListing(spec, words) && ObjectionToListing?.Invoke(spec) is { } error) { Refuse(error); }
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
            // Otherwise the pieces with permitted keys would run.
            Denials.Add(denial);
            Refuse(denial.Error);
        }
        else if (slot == CommandSlot.None) { AddToAll(spec, words); }
        else { AddByKeys(spec, words); }
    }

    /// <summary>Writes the replies that are there, in order.</summary>
    /// <returns>False if some are still to come: the shards have to go on.</returns>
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

            if (IsPartlyApplied || (command.Page is { } page && !TryFill(page))) { return false; }
            Answer(command, to);
            (_seen, _sum, _error, _hasWritten) = (0, 0, null, false);
            _joined.Clear();
        }

        return true;
    }

    private void Take(in Command command, ReadOnlySpan<byte> reply)
    {
        if (command.Page is { } page)
        {
            AddToPage(page, reply);
            return;
        }

        if (reply[0] == (byte)'-' && command.Form != SpreadForm.Whole)
        {
            _error ??= reply.ToArray();
            return;
        }

        _hasWritten |= command.Writes && !reply.SequenceEqual(":0\r\n"u8);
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
                if (IsNull(reply)) { break; }
                if ((_random ??= new Prng(seed)).Below((int)++_sum) > 0) { break; } // Each is as likely as the others.
                _joined.Clear();
                _joined.Raw(reply);
                break;
            case SpreadForm.Least when _joined.Length == reply.Length:
                Span<byte> least = _joined.Patch(0, reply.Length); // Replies differ in 0 and 1 alone.
                for (int i = 0; i < least.Length; i++) { least[i] = Math.Min(least[i], reply[i]); }
                break;
            default:
                _joined.Clear();
                _joined.Raw(reply);
                break;
        }
    }

    private void AddToPage(ScanPage page, ReadOnlySpan<byte> reply)
    {
        _nextPage = null;
        if (!page.Add(reply) || Scanned.FirstOrDefault(shard => shard.Slots.First > page.Slot) is not
            { Slots.First: > 0 } next)
        {
            return;
        }

        // The page must not show the writes that follow it in a pipeline.
        page.Cursor = (ulong)CommandSlot.CursorAt(next.Slots.First);
        if (!page.HasRoom || Added is not null || (isWriting && _next < _commands.Count - 1)) { return; }
        Arguments words = page.ContinueAt(next.Slots.First);
        _nextPage = NewPart(next);
        _nextPage.Batch.Add(words);
        _nextPage.Specs.Add(CommandTable.Resolve(words)!);
    }

    // Returns false if a further shard has to run first.
    private bool TryFill(ScanPage page)
    {
        if (_nextPage is not null && _nextPage.TryTake(out ReadOnlySpan<byte> reply)) { AddToPage(page, reply); }
        return _nextPage is null;
    }

    private void Answer(in Command command, ReplyWriter to)
    {
        if (command.Error is not null) { to.Error(command.Error); }
        else if (command.Page is { } page) { page.Write(to); }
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

    private void AddWhole(CommandSpec spec, Arguments words, int slot)
    {
        AddPiece(spec, words, keyspace.GroupOf(slot));
        _commands.Add(new(SpreadForm.Whole, 1));
    }

    private static bool BeginsListing(CommandSpec spec, Arguments words) =>
        spec.HasAny(CommandTraits.ListsKeys) && (spec.Spread != SpreadForm.Cursor || words[1] is [(byte)'0']);

    private void AddScan(CommandSpec spec, Arguments words)
    {
        var page = new ScanPage(words) { Slot = CommandSlot.OfCursor(words[1]) };
        if (words[1] is [(byte)'0'] && Scanned[0].Slots.First is > 0 and var first) { words = page.ContinueAt(first); }
        AddPiece(spec, words, keyspace.GroupOf(page.Slot));
        _commands.Add(new(SpreadForm.Cursor, 1) { Page = page });
    }

    private void AddToAll(CommandSpec spec, Arguments words)
    {
        ImmutableArray<KeyspaceGroup> shards = spec.HasAny(CommandTraits.ListsKeys) ? Listed : keyspace.Groups;
        foreach (KeyspaceGroup shard in shards) { AddPiece(spec, words, shard); }
        _commands.Add(new(spec.Spread, shards.Length) { Writes = Writes(spec) });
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

        _commands.Add(new(spec.Spread, (end - 1) / step) { Writes = Writes(spec) });
    }

    // The pieces that Added gets commit together.
    private bool Writes(CommandSpec spec) => Added is null && (spec.Flags & CommandFlags.Write) != 0;

    private void AddPiece(CommandSpec spec, Arguments words, in KeyspaceGroup of)
    {
        if (!_parts.TryGetValue(of.Shard, out ShardBatch? part)) { _parts[of.Shard] = part = NewPart(of); }
        if (Added is { } added) { added(of, words); }
        else { part.Batch.Add(words); }
        part.Specs.Add(spec);

        // Reads that ride along with writes of other shards take a view.
        part.IsWriting |= isWriting && (!spec.IsReadOnly || spec.HasAny(CommandTraits.Scripting));
        _pieces.Enqueue(part);
    }

    private ShardBatch NewPart(in KeyspaceGroup of) => new(of, protocol)
    {
        Batch = { TellsUser = of.Shard != keyspace.Shard, LastSlot = SendsSlots ? of.Slots.Last : null },
    };

    private static long NumberIn(ReadOnlySpan<byte> reply) => long.Parse(
        reply[1..(RespScan.EndOfLine(reply, 0) - 2)], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    private readonly record struct Command(SpreadForm Form, int Pieces, string? Error = null)
    {
        public ScanPage? Page { get; init; }

        public bool Writes { get; init; }
    }
}
