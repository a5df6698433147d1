using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A DEL, UNLINK or MSET with so many keys that its effects would not fit into a <see cref="Draft"/>. These commands
/// need no reads, so the draft only divides the keys. Each shard is locked as a whole, and runs its piece key by key.
/// </summary>
public static class BulkWrite
{
    private const int WordOverhead = 24; // In the lists of the pieces, and in the set of distinct keys.

    /// <summary>True if a job is one such command, and its user may run it. It then needs a draft of its own.</summary>
    public static bool Takes(DraftJob job) =>
        job is { Watched: null, Part: null, Commands: [var words] } && words.Count >= job.Budgets.BulkWords
        && WordsPerKey(words) > 0
        && (job.User.IsUnlimited || job.User.Judge(CommandTable.Resolve(words)!, words) is null);

    /// <summary>Returns 1 for DEL and UNLINK, 2 for a well-formed MSET, and otherwise 0.</summary>
    internal static int WordsPerKey(Arguments words) => CommandTable.Resolve(words)?.Name switch
    {
        "del" or "unlink" => 1,
        "mset" when words.Count % 2 == 1 => 2,
        _ => 0,
    };

    /// <summary>Gives each shard its piece. Returns true if the reply is the sum of the shards' counts.</summary>
    internal static bool Divide(Draft draft, DraftJob job)
    {
        Arguments words = job.Commands[0];
        int step = WordsPerKey(words);
        draft.Take(words.Length + (words.Count * (long)WordOverhead));
        HashSet<int>? distinct = step == 1 ? new(words.Count, new WordComparer(words)) : null;
        var pieces = new OrderedDictionary<DraftShard, List<int>>();
        for (int place = 1; place < words.Count; place += step)
        {
            if (distinct?.Add(place) == false) { continue; }
            DraftShard shard = draft.ShardOf(KeySlot.Of(words[place]));
            if (!pieces.TryGetValue(shard, out List<int>? places)) { pieces.Add(shard, places = []); }
            places.Add(place);
        }

        foreach ((DraftShard shard, List<int> places) in pieces)
        {
            var piece = new ByteWriter();
            Write(piece, words, step, [.. places]);
            shard.Part.Needs |= PartNeeds.WritesShard | (step == 1 ? 0 : PartNeeds.Space | PartNeeds.Memory);
            shard.SetOrigin(job.Origin);
            shard.Part.Effects.Add(new(EffectKind.Piece) { Database = job.Database, Value = piece.WrittenMemory });
        }

        if (step == 2) { job.Reply.Ok(); }
        return step == 1;
    }

    /// <summary>Returns the commands of a piece, one for each key. Each is valid until the next.</summary>
    internal static IEnumerable<Arguments> CommandsOf(Arguments piece)
    {
        (var bytes, var command, int step) = (new ByteWriter(), new Arguments(), WordsPerKey(piece));
        for (int place = 1; place < piece.Count; place += step)
        {
            bytes.Clear();
            Write(bytes, piece, step, [place]);
            var reader = new ByteReader(bytes.Written);
            command.TryRead(bytes.WrittenMemory, ref reader);
            yield return command;
        }
    }

    /// <summary>If a part has a piece that deletes, writes how many of its keys exist. It changes nothing.</summary>
    internal static void WriteCount(EffectPart part, Dataset data, ByteWriter results)
    {
        if (part.Effects is not [.., { Kind: EffectKind.Piece } effect]) { return; }
        Arguments piece = effect.Words()!;
        if (WordsPerKey(piece) != 1) { return; }
        int count = Enumerable.Range(1, piece.Count - 1).Count(i => Exists(data, effect.Database, piece.Memory(i)));
        results.VarUInt((ulong)count);
    }

    /// <summary>Reads what <see cref="WriteCount"/> has written.</summary>
    internal static long CountIn(ReadOnlySpan<byte> result) => (long)new ByteReader(result).VarUInt();

    private static bool Exists(Dataset data, int database, ReadOnlyMemory<byte> key)
    {
        data.Begin();
        Entry entry = data.Find(database, key);
        if (!entry.IsThere || data.IsDue(entry.Head.Deadline)) { return false; }
        if (!data.IsDue(entry)) { return true; }

        // A hash exists unless its last field has expired.
        var scope = new AtomicScope(new CommandRunner(data, seed: 0) { IsAtomic = true }, isFull: false);
        data.IgnoresLocks = true;
        bool exists = data.Open(database, key).IsThere;
        data.IgnoresLocks = false;
        scope.Abort();
        return exists;
    }

    // The format is that of Arguments.Write.
    private static void Write(ByteWriter to, Arguments words, int step, ReadOnlySpan<int> places)
    {
        to.VarUInt((ulong)(1 + (step * places.Length)));
        to.Bytes(words[0]);
        foreach (int place in places)
        {
            for (int i = 0; i < step; i++) { to.Bytes(words[place + i]); }
        }
    }

    private sealed class WordComparer(Arguments words) : IEqualityComparer<int>
    {
        public bool Equals(int x, int y) => words[x].SequenceEqual(words[y]);

        public int GetHashCode(int obj) => unchecked((int)MurmurHash.Compute(words[obj]));
    }
}
