using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.FrontDoors.Sockets;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// A client's connection as its commands see it. Replies come in the order of the commands, and each command sees all before it: of what goes to the log one batch is under way
/// at a time, with all that has come meanwhile in the next.
/// </summary>
/// <remarks>Two proposals in flight have no order: one may be sent again after a change of leader and be applied behind its successor.</remarks>
internal sealed partial class RedisSession : IInlineCaller
{
    /// <summary>With more bytes of replies than this waiting, the next commands wait for the client.</summary>
    public const int MostUnsent = 4 * 1024 * 1024;

    private const int MostBatchBytes = 256 * 1024;
    private const int MostWordBytes = 64;
    private const int MostRiding = 32; // Every member makes their replies.
    private const int MostBrief = 64;

    private readonly CommandBatch _batch = new();
    private readonly List<CommandSpec> _specs = []; // Of the batch.
    private readonly ProposalBuffers _buffers = new();
    private readonly ByteWriter _bytes = new();
    private readonly ReplyWriter _reply;
    private StructureReader? _reader;
    private int _riding; // Reads among the batch's writes.
    private bool _hasWritten; // Whether the last batch did.
    private bool _isWriting; // Whether the batch goes to the log, or is answered from a view.
    private bool _isBrief = true; // Whether answering the batch from a view takes a moment, so that any thread may do it.
    private bool _hasUnseen; // Since it wrote.
    private bool _isElsewhere; // The group that was asked last has other slots than it was believed to have. It has done nothing of what is left.
    private (ShardId Shard, LogIndex Entry) _seen; // The latest state that it was shown something of.
    private int _protocol = 2;
    private CommandSpec? _last; // Its last command, and how it wrote that.
    private readonly byte[] _lastName = new byte[32]; // No command is longer.
    private int _lastLength;

    /// <param name="keyspace">The keyspace.</param>
    /// <param name="output">Where replies go.</param>
    /// <param name="address">The client's address.</param>
    /// <param name="localAddress">The address that it came to.</param>
    /// <param name="gone">Cancelled when the client is gone, or the server stops.</param>
    public RedisSession(RedisKeyspace keyspace, RespOutput output, string address, string localAddress, CancellationToken gone)
    {
        Keyspace = keyspace;
        Output = output;
        Address = address;
        LocalAddress = localAddress;
        Gone = gone;
        Id = keyspace.NextSession();
        _reply = new ReplyWriter(_bytes);
    }

    /// <summary>The keyspace.</summary>
    public RedisKeyspace Keyspace { get; }

    /// <summary>Where replies go.</summary>
    public RespOutput Output { get; }

    /// <summary>Its number, as CLIENT ID tells it.</summary>
    public long Id { get; private set; }

    /// <summary>The client's address.</summary>
    public string Address { get; }

    /// <summary>The address that it came to.</summary>
    public string LocalAddress { get; }

    /// <summary>Cancelled when nobody waits for answers any more.</summary>
    public CancellationToken Gone { get; }

    /// <summary>True if it is to see one of a cluster's nodes.</summary>
    public bool IsCluster { get; init; }

    /// <summary>True if commands about clients and statistics cover all members, not only this one.</summary>
    public bool AnswersForCluster => !IsCluster && Keyspace.Members.AreOneRedis;

    /// <summary>CLIENT NO-TOUCH: only TOUCH counts as a read of a key for eviction.</summary>
    public bool IsNoTouch { get; set; }

    /// <summary>READONLY: its reads are those of a session, which this node answers by itself if it has what was seen already.</summary>
    public bool ReadsHere { get; set; }

    /// <summary>Cuts the connection.</summary>
    public required Action Kill { get; init; }

    /// <summary>The name that it gave itself.</summary>
    public string Name { get; set; } = "";

    /// <summary>The client's library, as it says.</summary>
    public string LibraryName { get; set; } = "";

    /// <summary>The library's version, as it says.</summary>
    public string LibraryVersion { get; set; } = "";

    /// <summary>Its database.</summary>
    public int Database { get; private set; }

    /// <summary>2 or 3.</summary>
    public int Protocol
    {
        get => _protocol;
        set
        {
            _protocol = value;
            _reply.Protocol = value;
        }
    }

    /// <summary>True when the connection is to be closed once all was sent.</summary>
    public bool IsClosing { get; set; }

    /// <summary>True if it takes no replies: CLIENT REPLY OFF.</summary>
    public bool IsMute { get; set; }

    /// <summary>How many of the next commands get no reply: CLIENT REPLY SKIP.</summary>
    public int Skipped { get; set; }

    /// <summary>When it connected and when it sent its last command, by Environment.TickCount64.</summary>
    public (long Connected, long LastCommand) Times { get; private set; } = (Environment.TickCount64, Environment.TickCount64);

    /// <summary>Bytes of its last command.</summary>
    public int RequestBytes { get; set; }

    /// <summary>The name of its last command.</summary>
    public string LastCommand { get; private set; } = "NULL";

    /// <summary>Takes a command. Its reply is written in its turn, at the latest by <see cref="FinishAsync()"/>.</summary>
    /// <param name="words">At least the name; unchanged until the task is done.</param>
    public ValueTask TakeAsync(Arguments words)
    {
        Times = (Times.Connected, Environment.TickCount64);
        _bytes.Clear();
        _reply.HasFailed = false;
        CommandSpec? spec = _last is { } last && last.Takes(words.Count) && words[0].SequenceEqual(_lastName.AsSpan(0, _lastLength)) ? last : Find(words);
        if (spec is null || (Objection(spec) ?? AccessObjection(spec, words)) is { } refused && Refuse(refused))
        {
            if ((spec ?? CommandTable.Resolve(words)) is { } rejected) { Keyspace.Counters[rejected].Reject(); }
            return AnswerAsync(words, spoils: true);
        }

        if (_isRegistering && !ChangesSubscriptions(spec)) { return RegisterAndTakeAsync(words); }
        LastCommand = spec.Name;
        if (Keyspace.Monitors.HasAny) { Keyspace.Monitors.Tell(this, spec, words); }
        if ((spec.Flags & CommandFlags.Admin) != 0) { words = PasswordArguments.Hash(spec, words); }
        if (_transaction is not null && !RunsAtOnce(spec)) { return QueueAsync(spec, words); }
        if (DoorVerbs.Find(spec.Name) is { } verb) { return AnswerAsync(spec, verb, words); }
        if ((spec.Flags & CommandFlags.Blocking) != 0) { return BlockAsync(spec, words); }
        if (spec.Name is "acl|setuser" or "acl|deluser") { return ChangeUsersAsync(spec, words); }
        if (Skipped > 0 || Keyspace.Pause.IsOn || spec.Name is "publish" or "spublish" or "config|set") { return TakeAloneAsync(spec, words); }

        // Short reads ride along with the writes around them; others take a view when these are done.
        bool isRead = (spec.IsReadOnly && spec.Group != "scripting") || (spec.Name == "sort" && !words.Has("STORE"u8));
        bool ridesAlong = _batch.Count > 0 && _isWriting && isRead && (spec.Flags & CommandFlags.Fast) != 0 && _riding < MostRiding;
        if (_batch.Count > 0 && ((!ridesAlong && _isWriting == isRead) || _batch.Length + words.Length > MostBatchBytes)) { return TakeLaterAsync(spec, words, isWriting: !isRead); }
        if (_batch.Count == 0) { _isWriting = !isRead; }
        if (ridesAlong) { _riding++; }
        Add(spec, words);
        return default;
    }

    /// <summary>Writes all replies that are still to come.</summary>
    public ValueTask FinishAsync() =>
        _batch.Count > 0 ? FinishAsync(before: null) : _isRegistering ? RegisterAsync() : default;

    /// <summary>The client is gone, or to be forgotten.</summary>
    public void End()
    {
        Keyspace.Sessions.TryRemove(Id, out _);
        Keyspace.Monitors.Remove(this);
        Keyspace.Tracking.Remove(this);
        UnsubscribeAll();
        if (_isRegistering) { _ = Keyspace.Subscriptions.RegisterAsync(); }
    }

    // Most commands are the same as the one before.
    private CommandSpec? Find(Arguments words)
    {
        CommandSpec? spec = CommandTable.Find(words, _reply);
        _last = spec is { IsSubcommand: false, Subcommands.Count: 0 } ? spec : null;
        _lastLength = _last is null ? 0 : words[0].Length;
        words[0][.._lastLength].CopyTo(_lastName);
        return spec;
    }

    private bool Refuse(string error)
    {
        _reply.Error(error);
        return true;
    }

    private void Add(CommandSpec spec, Arguments words)
    {
        _batch.Add(words);
        _specs.Add(spec);
        _isBrief &= _specs.Count <= MostBrief && (spec.Flags & CommandFlags.Fast) != 0;

        // They tell how long something has taken, or will: a view of this node alone knows no clock.
        if (ReadsHere && spec.Name is "httl" or "hpttl" or "xpending" or "xinfo|consumers" or "xinfo|stream") { _hasUnseen = true; }
    }

    /// <inheritdoc/>
    public void PrefetchFor(IReadView view)
    {
        // What a command looks up depends on what it finds.
    }

    private async ValueTask TakeLaterAsync(CommandSpec spec, Arguments words, bool isWriting)
    {
        await FinishAsync().ConfigureAwait(false);
        if (HasEnded(words)) { return; }
        _isWriting = isWriting;
        Add(spec, words);
    }

    private async ValueTask WaitForPauseAsync(CommandSpec spec, Arguments words)
    {
        if (!Keyspace.Pause.IsOn) { return; }
        ReadResult read = spec.Group == "scripting" && Keyspace.TryFind(out ShardId shard, out _) ? await Keyspace.Node.ReadAsync(shard, ReadLevel.Local).ConfigureAwait(false) : default;
        bool writes = MayWrite(spec, words, read.View);
        read.View?.Dispose();
        await Keyspace.Pause.WaitAsync(writes, Gone).ConfigureAwait(false);
    }

    // Also what others hear of: Redis' replicas get that too.
    private static bool MayWrite(CommandSpec spec, Arguments words, IReadView? view) =>
        (spec.Flags & CommandFlags.Write) != 0 || spec.Name is "publish" or "spublish" or "pfcount" ||
        (spec.Group == "scripting" && !spec.IsReadOnly && (view is null || new StructureReader(view, 0, unixTime: 0, seed: 0).MayWrite(spec, words)));

    // What must not be mixed with others: its effect is looked at before the reply, or it may have to wait.
    private async ValueTask TakeAloneAsync(CommandSpec spec, Arguments words)
    {
        await FinishAsync().ConfigureAwait(false);
        if (HasEnded(words)) { return; }
        await WaitForPauseAsync(spec, words).ConfigureAwait(false);
        if (spec.Name == "config|set" && !await MayLimitAsync(spec, words).ConfigureAwait(false))
        {
            if (!IsClosing) { Send(); }
            return;
        }

        _isWriting = !spec.IsReadOnly || spec.Group == "scripting";
        Add(spec, words);
        await FinishAsync(spec.Name switch
        {
            "config|set" or "acl|setuser" or "acl|deluser" => Keyspace.RefreshEverywhereAsync,
            "publish" or "spublish" when !AnswersForCluster => () =>
            {
                CountReceivers(words[1], isSharded: spec.Name == "spublish");
                return default;
            }
            ,
            _ => null,
        }).ConfigureAwait(false);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask FinishAsync(Func<ValueTask>? before)
    {
        if (_hasWritten) { await Keyspace.Blocked.SettleAsync().ConfigureAwait(false); }
        if (_isWriting) { await Keyspace.Evictor.SettleAsync().ConfigureAwait(false); }
        _hasWritten = _isWriting;
        BeginTracked(_batch);
        long begun = Stopwatch.GetTimestamp();
        bool isDone = await RunAsync().ConfigureAwait(false);
        long microseconds = (long)Stopwatch.GetElapsedTime(begun).TotalMicroseconds;
        for (int i = 0; i < _specs.Count;)
        {
            int first = i;
            while (i < _specs.Count && _specs[i] == _specs[first]) { i++; }
            Count(_specs[first], microseconds, i - first);
        }

        NoteRequest(begun, TimeSpan.FromMicroseconds(microseconds));
        if (Keyspace.Uses is { } uses) { _batch.ForEach(words => NoteUse(uses, words)); }
        if (Keyspace.SlowLog.Wants(microseconds)) { _batch.ForEach(words => NoteSlow(words, microseconds)); }
        if (isDone) { CountFailures(); }
        Forget();
        if (!isDone) { return; }
        Settle();
        if (before is not null) { await before().ConfigureAwait(false); }
        Send();
        if (Output.Waiting > MostUnsent) { await Output.FlushAsync().ConfigureAwait(false); }
    }

    // The replies are those of the last commands. The first is told by Send.
    private void CountFailures()
    {
        ReadOnlySpan<byte> replies = _bytes.Written;
        if (!replies.StartsWith("-"u8) && replies.IndexOf("\n-"u8) < 0) { return; }
        var failed = new List<int>();
        int count = 0;
        for (int at = 0; at < replies.Length; at = RespScan.EndOfReply(replies, at), count++)
        {
            if (replies[at] != (byte)'-') { continue; }
            failed.Add(count);
            if (at > 0) { CountError(replies[(at + 1)..]); }
        }

        foreach (int place in failed) { Keyspace.Counters[_specs[_specs.Count - count + place]].Fail(); }
    }

    private void Count(CommandSpec spec, long microseconds, int times = 1)
    {
        Keyspace.Counters.CountCommands(spec, microseconds, times);
        Keyspace.Latency.Note(spec, microseconds);
    }

    private void NoteUse(KeyUses uses, Arguments words)
    {
        if (CommandTable.Find(words[0]) is not { IsReadOnly: true } spec) { return; } // Writes are heard of, wherever they come from.
        if (IsNoTouch && spec.Name != "touch") { return; }
        var places = new List<int>();
        foreach (KeyPlaces keys in spec.Keys) { keys.Find(words, places); }
        foreach (int place in places) { uses.Note(Database, words[place]); }
    }

    private void Forget()
    {
        _batch.Clear();
        _specs.Clear();
        _riding = 0;
        _isBrief = true;
    }

    // Replaces the machine's count with that of this member.
    private void CountReceivers(ReadOnlySpan<byte> channel, bool isSharded)
    {
        if (!_bytes.Written.StartsWith(":"u8)) { return; }
        _bytes.Clear();
        _reply.Integer(Keyspace.Channels.CountReceivers(channel, isSharded));
    }

    // What the connection itself answers comes behind the replies that are still to come.
    private async ValueTask AnswerAsync(CommandSpec spec, DoorVerb verb, Arguments words)
    {
        if (_batch.Count > 0) { await FinishAsync().ConfigureAwait(false); }
        if (HasEnded(words)) { return; }
        if (Keyspace.Pause.IsOn && spec.Name != "client|unpause")
        {
            Output.Begin();
            await Keyspace.Pause.WaitAsync(writes: false, Gone).ConfigureAwait(false);
        }

        _bytes.Clear();
        _reply.HasFailed = false;
        long begun = Stopwatch.GetTimestamp();
        if ((spec.Flags & CommandFlags.Fast) == 0 && Keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        await verb(this, words, _reply).ConfigureAwait(false);
        if (IsClosing && _unserved is not null) { return; } // Another member answers it: a reply that is to be skipped is still to come.
        long microseconds = (long)Stopwatch.GetElapsedTime(begun).TotalMicroseconds;
        Count(spec, microseconds);
        if (_bytes.Written.StartsWith("-"u8)) { Keyspace.Counters[spec].Fail(); }
        if (Keyspace.SlowLog.Wants(microseconds)) { NoteSlow(words, microseconds); }
        Send();
        if (Output.Waiting > MostUnsent) { await Output.FlushAsync().ConfigureAwait(false); }
    }

    // Sends the reply that was written already.
    private async ValueTask AnswerAsync(Arguments words, bool spoils)
    {
        if (_transaction is not null && spoils) { _transaction.IsSpoiled = true; }
        if (_batch.Count > 0)
        {
            byte[] reply = _bytes.ToArray();
            await FinishAsync().ConfigureAwait(false);
            if (HasEnded(words)) { return; }
            _bytes.Clear();
            _bytes.Raw(reply);
        }

        Send();
    }

    private void Send()
    {
        Keyspace.Deliver(); // What was published before this reply comes before it.
        if (_bytes.Length > 0 && _bytes.Written[0] == (byte)'-') { CountError(_bytes.Written[1..]); }
        bool isSkipped = Skipped > 0;
        if (isSkipped) { Skipped--; }
        if (_isConfirming || (!IsMute && !isSkipped)) { Output.Write(_bytes.Written); }
        _isConfirming = false;
        _bytes.Clear(mostKept: 64 * 1024);
        EndTracked();
        if (_toListen.Count > 0) { BeginToListen(); }
    }

    private void CountError(ReadOnlySpan<byte> text)
    {
        int end = text.IndexOfAny((byte)' ', (byte)'\r');
        Keyspace.Counters.CountError(System.Text.Encoding.Latin1.GetString(text[..Math.Clamp(end, 0, MostWordBytes)]));
    }

    // Runs the batch and writes its replies. False: the connection ends, since nobody knows what became of it, or goes on elsewhere.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<bool> RunAsync()
    {
        _bytes.Clear();
        (_times, _refusal) = (null, null);
        for (int attempt = 0; ; attempt++)
        {
            if (!Keyspace.TryFind(out ShardId shard, out string objection))
            {
                RefuseAll(objection, _batch.Count);
                return true;
            }

            Core.Keyspace? spread = Keyspace.Spread;
            (_isElsewhere, _batch.TellsUser, _batch.LastSlot) = (false, false, null);
            if (spread is not null)
            {
                (bool? isAnswered, shard) = await SpreadAsync(shard).ConfigureAwait(false);
                if (isAnswered is { } isKnown) { return isKnown; }
            }

            while (!_isWriting)
            {
                ReadResult read = await ReadAsync(shard).ConfigureAwait(false);
                _times = read.Times;
                if (read.View is not { } view) { return !TryLeave(read.Outcome) && Fail(read.Outcome, _batch.Count); }
                if (!_isBrief && Keyspace.Scheduler.HasThreads) { await default(PoolThread); }
                if (!TryReadView(shard, view, read.Clock, out bool isDone, out bool needsLog)) { return Fail(RequestOutcome.NoShard, _batch.Count); }
                if (isDone) { return true; }
                if (needsLog || _isElsewhere) { break; } // The log tells what has ended.
                if (!IsMute) { Output.Write(_bytes.Written); }
                _bytes.Clear();
                await Output.FlushAsync().ConfigureAwait(false);
            }

            while (!_isElsewhere)
            {
                _buffers.Command.Clear(mostKept: 64 * 1024);
                _batch.Origin = Tracking?.Origin ?? 0;
                _batch.Write(_buffers.Command, Database, Protocol, isTransaction: false, Caller, _isNew);
                ProposeResult result = await ProposeAsync(shard).ConfigureAwait(false);
                _times = result.Times;
                if (result.Outcome != RequestOutcome.Done) { return !TryLeave(result.Outcome) && Fail(result.Outcome, _batch.Count); }
                if (!TakeReply(result.Reply.Span, out int part)) { return false; }
                if (_isElsewhere) { break; }
                if (part == 0) { return true; }
                _batch.Skip(part);

                // These replies go out now: they may be large, and the client needs them even if the rest fails.
                Keyspace.Deliver();
                if (!IsMute) { Output.Write(_bytes.Written); }
                _bytes.Clear();
                await Output.FlushAsync().ConfigureAwait(false);
            }

            if (await Keyspace.WaitForSplitAsync(spread, attempt).ConfigureAwait(false)) { continue; }
            RefuseAll(CommandSlot.Elsewhere, _batch.Count);
            return true;
        }
    }

    private ValueTask<ReadResult> ReadAsync(ShardId shard)
    {
        bool isSession = ReadsHere && !_hasUnseen && !_isNew && Tracking is null && Keyspace.Spread is null; // What it has seen is that of one group.
        ReadLevel level = isSession ? ReadLevel.Session(SessionToken.Empty.With(_seen.Shard, _seen.Entry.Value)) : ReadLevel.Linearizable;
        return Keyspace.ReadAsync(shard, level, _isBrief ? this : null);
    }

    private ValueTask<ProposeResult> ProposeAsync(ShardId shard) => Keyspace.ProposeAsync(shard, _buffers, this);

    // False: what was done has a reply that is too large for the log.
    private bool TakeReply(ReadOnlySpan<byte> reply, out int part)
    {
        (part, _isElsewhere) = (0, false);
        _hasUnseen = true;
        if ((reply[0] & CommandBatch.IsNobody) == 0) { _isNew = false; }
        if ((reply[0] & CommandBatch.Cut) != 0) { return Fail(RequestOutcome.Unknown, replies: 0); }
        Database = reply[0] & CommandBatch.DatabaseBits;
        bool isPart = (reply[0] & CommandBatch.Part) != 0;
        _hasScriptRead |= (reply[0] & CommandBatch.HasRead) != 0;
        if (!isPart && !_hasScriptRead) { ForgetScripts(); }
        if (isPart) { part = BinaryPrimitives.ReadInt32LittleEndian(reply[^4..]); }
        _isElsewhere = isPart && part == 0;
        _bytes.Raw(isPart ? reply[1..^4] : reply[1..]);
        return true;
    }

    // False: the view is damaged. The node heals it.
    private bool TryReadView(ShardId shard, IReadView view, long clock, out bool isDone, out bool needsLog)
    {
        (isDone, needsLog) = (false, false);
        try
        {
            long now = Keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds();
            ulong seed = (ulong)Keyspace.Scheduler.GetTimestamp();
            if (_reader is null) { _reader = new StructureReader(view, clock, now, seed, Caller, _isNew, KindOf(_batch), _batch.LastSlot); }
            else { _reader.Reopen(view, clock, now, seed, Caller, _isNew, KindOf(_batch), _batch.LastSlot); }
            if (!_reader.IsNobody) { _isNew = false; }
            if (shard != _seen.Shard || view.AppliedIndex > _seen.Entry) { _seen = (shard, view.AppliedIndex); }
            _hasUnseen = false;
            Database = _reader.Run(_batch, CollectionsMarshal.AsSpan(_specs)[^_batch.Count..], Database, _reply, MostUnsent, out isDone);
            needsLog = _reader.NeedsLog;
            _isElsewhere = _reader.IsElsewhere;
            Keyspace.Counters.CountLooks(_reader.Looks);
            if (_reader.Denials.Count > 0) { Keyspace.Access.Log.Hold(UserName, _reader.Denials); }
            return true;
        }
        catch (CorruptFileException damage)
        {
            _bytes.Clear(); // All of the batch is refused: an answer too many would be taken for that of the next command.
            _reply.Allow(long.MaxValue);
            Keyspace.Node.Damaged(shard, damage);
            return false;
        }
        finally
        {
            view.GiveBack();
        }
    }

    // Null: nobody knows what became of it.
    internal static string? ErrorOf(RequestOutcome outcome) => outcome switch
    {
        RequestOutcome.NoLeader => "NOREPLICAS Not enough good replicas to write.",
        RequestOutcome.TooBusy => "TRYAGAIN too much waits on this node already",
        RequestOutcome.NoSpace => "OOM command not allowed when used memory > 'maxmemory'.",
        RequestOutcome.NoShard => "LOADING Redis is loading the dataset in memory",
        _ => null,
    };

    private bool Fail(RequestOutcome outcome, int replies)
    {
        string? error = ErrorOf(outcome);
        _refusal = error ?? "no answer in time, outcome unknown";
        if (error is not null)
        {
            RefuseAll(error, replies);
            return true;
        }

        IsClosing = true; // As with a server that dies: any word would be taken for a refusal.
        return false;
    }

    private void RefuseAll(string error, int replies)
    {
        for (int i = 0; i < replies; i++) { _reply.Error(error); }
    }

    private void NoteSlow(Arguments words, long microseconds)
    {
        if (CommandTable.Find(words[0]) is { } spec && (spec.Flags & CommandFlags.SkipSlowLog) == 0) { Keyspace.SlowLog.Add(PasswordArguments.Hide(CommandTable.Resolve(words) ?? spec, words), microseconds, this); }
    }

    private string? Objection(CommandSpec spec) =>
        Protocol == 2 && IsSubscribed && spec.Name is not ("subscribe" or "unsubscribe" or "psubscribe" or "punsubscribe" or "ssubscribe" or "sunsubscribe" or "ping" or "quit" or "reset")
            ? $"ERR Can't execute '{spec.Name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
            : null;

    /// <summary>Chooses a database that is known to be one.</summary>
    public void Select(int database) => Database = database;

    /// <summary>As CLIENT LIST shows it.</summary>
    public string Describe()
    {
        long now = Environment.TickCount64;
        string flags = (IsSubscribed ? "P" : "") + (_transaction is not null ? "x" : "") + (_waiter is not null ? "b" : "") + (Tracking is not null ? "t" : "");
        if (IsNoTouch) { flags += "T"; }
        return string.Create(
            CultureInfo.InvariantCulture,
            $"id={Id} addr={Address} laddr={LocalAddress} fd=-1 name={Name} age={(now - Times.Connected) / 1000} idle={(now - Times.LastCommand) / 1000} flags={(flags.Length == 0 ? "N" : flags)} db={Database} sub={_subscriptions[0].Count} psub={_subscriptions[1].Count} ssub={_subscriptions[2].Count} multi={_transaction?.Count ?? -1} qbuf={RequestBytes} qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem={Output.Waiting} tot-mem=0 events=r cmd={LastCommand} user={UserName} redir={Tracking?.RedirectTo ?? -1} resp={Protocol} lib-name={LibraryName} lib-ver={LibraryVersion}");
    }
}
