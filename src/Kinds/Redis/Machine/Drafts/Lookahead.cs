namespace Quorate.Redis.Machine;

/// <summary>
/// Continues a <see cref="Draft"/> after a command has lacked rows. That run is void, but its later commands leave
/// their wishes too, so one question serves them all. A wrong guess only fetches rows in vain.
/// </summary>
/// <param name="sources">The shards.</param>
/// <param name="store">The draft's store.</param>
internal sealed class Lookahead(ShardSources sources, DraftStore store)
{
    private const int MaxMisses = 10_000; // A guessed reply may keep a script in a loop.
    private const int FreeRepeats = 8;

    private int _repeats; // Commands that have lacked only what was wished for already.

    /// <summary>Runs a command of the draft.</summary>
    public void Run(CommandRunner runner, Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        (int begin, int misses, int wishes) = (reply.Bytes.Length, sources.Misses, sources.Wishes);
        bool hasEnded = TryRun(runner, words, spec, reply);
        if (hasEnded && sources.Misses == misses) { return; }
        if (sources.Misses > MaxMisses || (sources.Wishes == wishes && ++_repeats > FreeRepeats + wishes))
        {
            throw new RowsMissingException();
        }

        if (hasEnded && !reply.Bytes.Written[begin..].StartsWith("$-1"u8)) { return; }
        if (!hasEnded) { RunForEachMember(runner, words, spec, reply); }
        reply.Bytes.Truncate(begin);
        reply.Allow(long.MaxValue);
        reply.Bytes.Raw(GuessReply(spec.Name));
    }

    // Most scripts can go on with these.
    private static ReadOnlySpan<byte> GuessReply(string command) => command switch
    {
        "get" or "hget" or "lindex" or "lpop" or "rpop" or "zscore" or "zincrby" or "getrange" => "$1\r\n1\r\n"u8,
        "hgetall" or "hkeys" or "hvals" or "smembers" or "zpopmin" or "zpopmax" or "lrange" or "xrange" or "xrevrange"
            or "zrange" or "zrevrange" or "zrangebyscore" or "zrevrangebyscore" or "zrangebylex" => "*0\r\n"u8,
        _ => ":1\r\n"u8,
    };

    private bool TryRun(CommandRunner runner, Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        try
        {
            runner.RunInDraft(words, spec, reply);
            return true;
        }
        catch (Exception failure) when (sources.Misses > 0 && failure is not (LimitReachedException or IOException))
        {
            // A row that counts as absent can break any command. Half of its writes would mislead the next one.
            store.ForgetWrites();
            return false;
        }
    }

    // A change of a sorted set stops at the first member whose block is missing.
    private void RunForEachMember(CommandRunner runner, Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        int step = spec.Name switch { "zrem" => 1, "zadd" => 2, "geoadd" => 3, _ => words.Count };
        var one = new Arguments();
        for (int place = words.Count - step; place > 2 && sources.Misses <= MaxMisses; place -= step)
        {
            int[] places = [0, 1, .. Enumerable.Range(place, step)];
            one.Set(Array.ConvertAll(places, i => words[i].ToArray()));
            TryRun(runner, one, spec, reply);
        }
    }
}
