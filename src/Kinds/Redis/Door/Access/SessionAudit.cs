using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Matches the commands of a session's batch with their replies, for the audit log. Every route of a batch writes its
/// replies in order, so this works wherever the commands have run.
/// </summary>
/// <param name="session">The session.</param>
internal sealed class SessionAudit(RedisSession session)
{
    private const ulong OriginMark = 1UL << 63;
    private const int MaxKeptSpecs = 256;

    private CommandBatch? _batch;
    private List<CommandSpec>? _specs;
    private AuditEvent?[]? _wanted;
    private int _answered;
    private bool _hasScripts;

    /// <summary>A <see cref="CommandBatch.Origin"/> that leads from a script back to this session, or 0.</summary>
    public ulong Origin => _hasScripts && session.Keyspace.Audit.IsOn ? OriginMark | (ulong)session.Id : 0;

    /// <summary>True for an <see cref="Origin"/>, whose session tracks no keys.</summary>
    public static bool IsOwnOrigin(ulong origin) => (origin & OriginMark) != 0;

    /// <summary>Records what the scripts of an entry have done. Their client may use another member.</summary>
    public static void RecordScripts(
        RedisKeyspace keyspace, ShardId shard, ulong origin, string user, IReadOnlyList<AccessDenial> notes)
    {
        if (!keyspace.Audit.IsOn || !notes.Any(static note => note.Context == CommandContext.Script)) { return; }
        string? from = keyspace.RemoteSenders.GetValueOrDefault((shard, origin));
        RedisSession? sender = from is null ? SenderOf(keyspace, origin) : null;
        foreach (AccessDenial note in notes)
        {
            AuditReceipt line =
                AuditedCommands.RecordInScript(keyspace, sender?.UserName ?? user, from ?? sender?.Address ?? "", note);
            sender?.Output.HoldFor(line);
        }
    }

    /// <summary>Returns this member's session with a <see cref="CommandBatch.Origin"/>, or null.</summary>
    public static RedisSession? SenderOf(RedisKeyspace keyspace, ulong origin) => origin == 0 ? null
        : IsOwnOrigin(origin) ? keyspace.Sessions.GetValueOrDefault((long)(origin & ~OriginMark))
        : keyspace.Tracking.Find(origin);

    /// <summary>Notes the batch that is about to run.</summary>
    public void Begin()
    {
        if (!session.Keyspace.Audit.IsOn) { return; }
        (_specs ??= []).Clear();
        _specs.AddRange(session.Batch.Specs);
        Inspect(session.Batch.Commands);
    }

    /// <summary>Notes a transaction that is about to run by itself.</summary>
    public void BeginTransaction(CommandBatch batch)
    {
        if (!session.Keyspace.Audit.IsOn) { return; }
        (_specs ??= []).Clear();
        batch.ForEach(words => _specs.Add(CommandTable.Resolve(words)!));
        Inspect(batch);
    }

    /// <summary>Forgets the last commands of the batch, which will run in later batches.</summary>
    public void ForgetLast(int count)
    {
        if (_specs is { Count: > 0 }) { _specs.RemoveRange(_specs.Count - count, count); }
    }

    /// <summary>Takes the reply to EXEC, which is empty if the outcome is unknown.</summary>
    public void EndTransaction(ReadOnlySpan<byte> reply)
    {
        if (reply.IsEmpty) { Abandon(); }
        else if (reply is [(byte)'*', not (byte)'-', ..]) { End(reply[RespScan.EndOfLine(reply, 0)..]); }
        else
        {
            foreach (AuditEvent command in _wanted?.OfType<AuditEvent>() ?? [])
            {
                AuditedCommands.Record(session, command, reply[0] == (byte)'-' ? reply : "-EXECABORT "u8);
            }

            End([]);
        }
    }

    /// <summary>Takes the next replies of the batch.</summary>
    public void Take(ReadOnlySpan<byte> replies)
    {
        AuditEvent?[]? all = null;
        for (int at = 0; at < replies.Length && _answered < _specs?.Count; at = RespScan.EndOfReply(replies, at))
        {
            AuditEvent? command = _wanted?[_answered];
            if (command is null && AuditedCommands.IsDenial(replies[at..]))
            {
                // A batch that has run in parts no longer has all its words.
                command = _batch!.Count == _specs.Count
                    ? (all ??= Describe(all: true))[_answered]
                    : AuditedCommands.Describe(session, _specs[_answered], words: null);
            }

            if (command is not null) { AuditedCommands.Record(session, command, replies[at..]); }
            _answered++;
        }
    }

    /// <summary>Takes the last replies of the batch.</summary>
    public void End(ReadOnlySpan<byte> replies)
    {
        if (_specs is null) { return; }
        if (_wanted is not null || replies.IndexOf("-NO"u8) >= 0 || replies.IndexOf("-ERR"u8) >= 0) { Take(replies); }
        if (_specs.Capacity > MaxKeptSpecs) { _specs = null; }
        _specs?.Clear();
        (_batch, _wanted, _hasScripts) = (null, null, false);
    }

    /// <summary>Records the commands that will get no reply, unless the next member runs them.</summary>
    public void Abandon()
    {
        for (; _answered < _specs?.Count && !session.Handover.IsLeaving; _answered++)
        {
            // Nobody will report what such a script has done, and it may have flushed a database.
            CommandSpec spec = _specs[_answered];
            AuditEvent? command = _wanted?[_answered] ?? (spec.Name is "eval" or "evalsha" or "fcall"
                ? AuditedCommands.Describe(session, spec, words: null) with { Class = AuditClass.Admin }
                : null);
            if (command is not null) { AuditedCommands.Record(session, command, reply: []); }
        }

        End([]);
    }

    private void Inspect(CommandBatch batch)
    {
        (_batch, _wanted, _answered) = (batch, null, 0);
        CommandSpec? previous = null;
        foreach (CommandSpec spec in _specs!)
        {
            if (spec == previous) { continue; }
            previous = spec;
            _hasScripts |= spec.HasAny(CommandTraits.Scripting);
            if (_wanted is null && AuditedCommands.IsWanted(session, spec)) { _wanted = Describe(all: false); }
        }
    }

    private AuditEvent?[] Describe(bool all)
    {
        var commands = new AuditEvent?[_specs!.Count];
        (int place, int database) = (0, session.Database);
        _batch!.ForEach(words =>
        {
            if (all || AuditedCommands.IsWanted(session, _specs[place]))
            {
                commands[place] = AuditedCommands.Describe(session, _specs[place], words, database);
            }

            (place, database) = (place + 1, RedisPart.DatabaseAfter(words, database));
        });
        return commands;
    }
}
