using System.Globalization;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Records what a session has run: counters, latencies, uses of keys, slow requests and traces.</summary>
internal static class BatchStatistics
{
    private const int MaxWordBytes = 64;

    /// <summary>Records the batch that the session's runner has just run.</summary>
    public static void NoteBatch(RedisSession session, long begun, long microseconds, TimeSpan blocked)
    {
        RedisKeyspace keyspace = session.Keyspace;
        ReadOnlySpan<CommandSpec> specs = session.Batch.Specs;
        CallOutcome outcome = session.Replies.Refusal is null ? CallOutcome.Ok : CallOutcome.Unavailable;
        for (int i = 0; i < specs.Length;)
        {
            int first = i;
            while (i < specs.Length && specs[i] == specs[first]) { i++; }
            Count(keyspace, specs[first], microseconds, i - first, outcome);
        }

        if (!specs.IsEmpty) { NoteRequest(session, begun, TimeSpan.FromMicroseconds(microseconds), blocked); }
        NoteUses(session, session.Batch.Commands);
        if (keyspace.SlowLog.Wants(microseconds)) { NoteSlowBatch(session, microseconds); }
    }

    /// <summary>In a cache, protects the keys that commands read from eviction.</summary>
    public static void NoteUses(RedisSession session, CommandBatch batch)
    {
        if (session.Keyspace.Configuration.Uses is { } uses) { NoteUses(session, batch, uses); }
    }

    /// <summary>Records a command that ran outside a batch.</summary>
    public static void NoteCommand(
        RedisSession session, CommandSpec spec, Arguments words, long microseconds, ReadOnlySpan<byte> reply)
    {
        Count(session.Keyspace, spec, microseconds, times: 1, CallOutcome.Ok);
        AuditedCommands.RecordAnswer(session, spec, words, reply);
        if (reply.StartsWith("-"u8)) { session.Keyspace.Counters[spec].Fail(); }
        if (session.Keyspace.SlowLog.Wants(microseconds)) { NoteSlow(session, words, microseconds); }
    }

    /// <summary>Counts the failures among the replies to the last commands of a batch.</summary>
    /// <remarks>The session counts the first reply's error word itself, when it sends the replies.</remarks>
    public static void CountFailures(RedisSession session, ReadOnlySpan<byte> replies)
    {
        if (!replies.StartsWith("-"u8) && replies.IndexOf("\n-"u8) < 0) { return; }
        var failed = new List<int>();
        int count = 0;
        for (int at = 0; at < replies.Length; at = RespScan.EndOfReply(replies, at), count++)
        {
            if (replies[at] != (byte)'-') { continue; }
            failed.Add(count);
            if (at > 0) { CountError(session.Keyspace, replies[(at + 1)..]); }
        }

        ReadOnlySpan<CommandSpec> specs = session.Batch.Specs;
        foreach (int place in failed) { session.Keyspace.Counters[specs[specs.Length - count + place]].Fail(); }
    }

    /// <summary>Counts an error by its first word.</summary>
    public static void CountError(RedisKeyspace keyspace, ReadOnlySpan<byte> text)
    {
        int end = text.IndexOfAny((byte)' ', (byte)'\r');
        keyspace.Counters.CountError(System.Text.Encoding.Latin1.GetString(text[..Math.Clamp(end, 0, MaxWordBytes)]));
    }

    private static void Count(RedisKeyspace keyspace, CommandSpec spec, long microseconds, int times, CallOutcome outcome)
    {
        keyspace.Counters.CountCommands(spec, microseconds, times, outcome);
        keyspace.Latency.Note(spec, microseconds);
    }

    // Only reads and scripts count here. The door hears of writes from the machine, whichever member they come from.
    private static void NoteUses(RedisSession session, CommandBatch batch, KeyUses uses) => batch.ForEach(words =>
    {
        if (CommandTable.Find(words[0]) is not { } spec) { return; }
        if (!spec.IsReadOnly && !ScriptRoutes.Concerns(spec)) { return; }
        if (session.IsNoTouch && !spec.HasAny(CommandTraits.AlwaysTouches)) { return; }
        var places = new List<int>();
        foreach (KeyPlaces keys in spec.Keys) { keys.Find(words, places); }
        foreach (int place in places) { uses.Note(session.Database, words[place]); }
    });

    private static void NoteSlowBatch(RedisSession session, long microseconds) =>
        session.Batch.Commands.ForEach(words => NoteSlow(session, words, microseconds));

    private static void NoteSlow(RedisSession session, Arguments words, long microseconds)
    {
        if (CommandTable.Find(words[0]) is not { } spec || (spec.Flags & CommandFlags.SkipSlowLog) != 0) { return; }
        Arguments shown = PasswordArguments.Hide(CommandTable.Resolve(words) ?? spec, words);
        session.Keyspace.SlowLog.Add(shown, microseconds, session);
    }

    // Batches that took long, were refused, or are traced. SLOWLOG has settings and words of its own.
    private static void NoteRequest(RedisSession session, long begun, TimeSpan took, TimeSpan blocked)
    {
        SlowRequests slow = session.Keyspace.SlowRequests;
        if ((took >= RequestTimes.SlowThreshold || session.Replies.Refusal is not null) && slow.TryEnter())
        {
            slow.Recent.Add(Describe(session, took) with { Waits = new(default, blocked) });
        }

        // The protocol carries no trace context, so traces begin here.
        if (slow.Traces is { } traces && traces.Wants(null, session.Replies.Times, out _))
        {
            traces.Add(Trace(session, begun, took));
        }
    }

    private static SlowRequest Describe(RedisSession session, TimeSpan took)
    {
        (PendingBatch batch, BatchReplies replies) = (session.Batch, session.Replies);
        byte[]? key = null;
        CommandSpec spec = batch.Specs[0]; // The others were as slow.

        // The dashboard's users are not this keyspace's, so they see only keys that every client may see.
        if (session.User is { Name: AccessUser.Default, IsOpen: true })
        {
            batch.Commands.ForEach(words => key ??= KeyOf(spec, words));
        }

        string call = batch.Specs.Length == 1 ? spec.Name : $"{spec.Name} and {batch.Specs.Length - 1} more";
        return new SlowRequest(
            "redis", call, key ?? [], took, replies.Refusal ?? "ok", session.Address, session.UserName, replies.Times);
    }

    // By OpenTelemetry's conventions for Redis (semantic conventions 1.45, "Redis").
    private static TracedRequest Trace(RedisSession session, long begun, TimeSpan took)
    {
        ReadOnlySpan<CommandSpec> specs = session.Batch.Specs;
        string? refusal = session.Replies.Refusal;
        string name = specs[0].Name.ToUpperInvariant().Replace('|', ' ');
        string operation = specs.Length == 1 ? name
            : specs.ContainsAnyExcept(specs[0]) ? "PIPELINE" : $"PIPELINE {name}";
        ShardId shard = session.Keyspace.TryFind(out ShardId found, out _) ? found : default;
        KeyValuePair<string, object>[] many = specs.Length > 1 ? [new("db.operation.batch.size", specs.Length)] : [];
        return new(operation, Describe(session, took), begun, default, shard,
        [
            new("db.system.name", "redis"), new("db.operation.name", operation),
            new("db.namespace", session.Database.ToString(CultureInfo.InvariantCulture)), .. many,
            .. TraceNames.Common(session.LocalAddress, session.Address, session.Keyspace.Name),
        ])
        { Error = refusal is null ? null : char.IsAsciiLetterUpper(refusal[0]) ? refusal.Split(' ')[0] : "timeout" };
    }

    private static byte[] KeyOf(CommandSpec spec, Arguments words)
    {
        var places = new List<int>();
        foreach (KeyPlaces keys in spec.Keys) { keys.Find(words, places); }
        return places.Count == 0 || places[0] >= words.Count ? [] : SlowRequests.Cut(words[places[0]]);
    }
}
