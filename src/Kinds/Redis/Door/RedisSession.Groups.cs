using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/*
 * What a session asks about keys beside the commands that it runs. The group that has them may be at another member, whose door answers then.
 */
internal sealed partial class RedisSession
{
    // Without a reply: the group has other slots by now.
    private ValueTask<ProposeResult> AskAboutAsync(GroupQuestion question, in KeyspaceGroup group, Arguments words)
    {
        var body = new ByteWriter();
        body.U8((byte)Database);
        words.Write(body);
        body.VarUInt((ulong)group.Slots.Last); // Behind all that members of the release before read.
        return Keyspace.AskAsync(question, group.Shard, body.WrittenMemory);
    }

    // One of several groups may hold too much to become a cache. So each first takes the limit that there is, by which no key goes: the others would let keys go for a command that is
    // refused. False: it is answered, or the connection ends.
    private async ValueTask<bool> MayLimitAsync(CommandSpec spec, Arguments asked)
    {
        if (!SpreadBatch.IsLimit(asked) || !Keyspace.TryFind(out ShardId first, out _) || Keyspace.Spread is null) { return true; }
        ReadResult read = await Keyspace.Node.ReadAsync(first, ReadLevel.Linearizable).ConfigureAwait(false);
        if (read.View is not { } view)
        {
            Fail(read.Outcome, replies: 1);
            return false;
        }

        string now;
        using (view) { now = Settings.Read(view, Settings.MaxMemory); }
        var same = new Arguments();
        same.Set([.. new[] { "CONFIG", "SET", Settings.MaxMemory, now }.Select(System.Text.Encoding.ASCII.GetBytes)]);
        _isWriting = true;
        Add(spec, same);
        bool isDone = await RunAsync().ConfigureAwait(false);
        Forget();
        if (!isDone || _bytes.Written.StartsWith("-"u8)) { return false; }
        _bytes.Clear();
        return true;
    }

    // The first look at a key counts, whatever has happened since.
    private void AddWatched(Arguments words, ReadOnlySpan<byte> changes)
    {
        var reader = new ByteReader(changes);
        for (int i = 1; i < words.Count; i++)
        {
            byte[] key = words[i].ToArray();
            var changed = new LogIndex(reader.VarUInt());
            if (!_watched.Exists(known => known.Database == Database && known.Key.AsSpan().SequenceEqual(key))) { _watched.Add((Database, key, changed)); }
        }
    }

    // $ means the last entry as of now, not as of each time that the command is sent: then he would never get any. Null: nobody can tell now, and the client was told, or goes on elsewhere.
    private async ValueTask<Arguments?> ResolveAsync(Arguments words)
    {
        for (int attempt = 0; TryFindGroup(words, out KeyspaceGroup group, out Core.Keyspace? believed, out _); attempt++)
        {
            ProposeResult answer = await AskAboutAsync(GroupQuestion.Resolve, group, words).ConfigureAwait(false);
            if (answer.Outcome == RequestOutcome.Done && !answer.Reply.IsEmpty) { return WordsOf(answer.Reply); }
            if (answer.Outcome == RequestOutcome.Done && await Keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            if (TryLeave()) { Keep(words); }
            else if (answer.Outcome == RequestOutcome.Done ? Refuse(CommandSlot.Elsewhere) : Fail(answer.Outcome, replies: 1)) { Send(); }
            return null;
        }

        return words;
    }

    private static Arguments WordsOf(ReadOnlyMemory<byte> written)
    {
        var words = new Arguments();
        var reader = new ByteReader(written.Span);
        words.TryRead(written, ref reader);
        return words;
    }

    // Whoever holds the keys lets him wait. False: the connection ends.
    private async ValueTask<bool> WaitElsewhereAsync(Arguments words, Func<long> left)
    {
        _bytes.Clear();
        if (Keyspace.TryFind(out ShardId first, out _) && await ObjectionToUserAsync(first).ConfigureAwait(false) is { } refused) { return Refuse(refused); }
        EndTracked();
        Output.Begin(); // What was answered so far must not wait for this.
        using RespInput.Wait? readsAhead = Output.Input?.ReadAhead();
        for (int attempt = 0; ; attempt++)
        {
            if (!TryFindGroup(words, out KeyspaceGroup group, out Core.Keyspace? believed, out string objection)) { return Refuse(objection); }
            var body = new ByteWriter();
            GroupQuestion wait = Keyspace.Members.AreOneRedis ? GroupQuestion.WaitAsClient : GroupQuestion.Wait;
            if (wait == GroupQuestion.WaitAsClient) { body.U64((ulong)Id); }
            body.VarUInt((ulong)Math.Max(0, left()));
            body.U8((byte)Database);
            body.U8((byte)Protocol);
            words.Write(body);
            var batch = new CommandBatch { TellsUser = true, LastSlot = LastSlotOf(group), Origin = Tracking?.Origin ?? 0 };
            batch.Add(words);
            batch.Write(body, Database, Protocol, isTransaction: false, Caller);
            ProposeResult result = await Keyspace.AskAsync(wait, group.Shard, body.WrittenMemory, Gone)
                .ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.Done) { return Fail(result.Outcome, replies: 1); }
            if (!TakeReply(result.Reply.Span, out _)) { return false; }
            if (!_isElsewhere) { return true; }
            if (!await Keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { return Refuse(CommandSlot.Elsewhere); }
        }
    }
}
