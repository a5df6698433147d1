using System.Text;
using Quorate.Doors.Audit;
using Quorate.Node.Logging;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Classifies commands for the audit log, and says what their lines show.</summary>
internal static class AuditedCommands
{
    /// <summary>The error for a change while the log fails. Redis uses this prefix when it cannot save.</summary>
    public const string Refusal = "MISCONF " + AuditLog.Refusal;

    private const int MaxWordBytes = 1024;

    private static readonly AuditClass[] Classes =
        [.. CommandTable.WithSubcommands.OrderBy(static spec => spec.Index).Select(Classify)];

    /// <summary>Records a login.</summary>
    public static void RecordLogin(RedisSession session, string user, bool isRight) =>
        session.Keyspace.Audit.Write(new(
            AuditEvent.Login, RedisServer.DoorName, session.Keyspace.Name, Readable(user), session.Address,
            isRight ? AuditOutcome.Ok : AuditOutcome.Denied)
        {
            Reason = isRight ? null : "WRONGPASS",
        });

    /// <inheritdoc cref="AuditLog.WatchLoginAsync"/>
    public static ValueTask<T> WatchLoginAsync<T>(RedisSession session, string user, ValueTask<T> check) =>
        session.Keyspace.Audit.WatchLoginAsync(
            check, RedisServer.DoorName, session.Keyspace.Name, Readable(user), session.Address);

    /// <summary>True if a command gets a line even if it is allowed.</summary>
    public static bool IsWanted(RedisSession session, CommandSpec spec) =>
        session.Keyspace.Audit.IsOn && session.Keyspace.Audit.Wants(Classes[spec.Index], session.Keyspace.Name);

    /// <summary>True if a command must get <see cref="Refusal"/>.</summary>
    public static bool IsRefused(RedisSession session, CommandSpec spec) =>
        session.Keyspace.Audit.IsFailing && session.Keyspace.Audit.Refuses(Classes[spec.Index], session.Keyspace.Name);

    /// <summary>True if the first of these replies refuses a command for lack of a login or a right.</summary>
    public static bool IsDenial(ReadOnlySpan<byte> replies) =>
        replies.StartsWith("-NOPERM"u8) || replies.StartsWith("-NOAUTH"u8)
        || replies.StartsWith("-ERR GET option of SORT denied due"u8)
        || replies.StartsWith("-ERR BY option of SORT denied due"u8);

    /// <summary>Describes a command. Without its words, the line names no keys.</summary>
    public static AuditEvent Describe(RedisSession session, CommandSpec spec, Arguments? words, int? database = null)
    {
        string name = spec.Name switch
        {
            "acl|deluser" => "user-delete",
            "acl|setuser" => "user-set",
            "config|set" when words is not null && SetsPassword(words) => "user-password",
            "sync" => "snapshot",
            _ => AuditTerms.EventOf(spec.Name),
        };
        IEnumerable<LogField> details = words is null ? [] : DetailsOf(spec, words);
        if (!spec.Keys.IsEmpty || spec.Name == "flushdb")
        {
            details = details.Prepend(new("database", database ?? session.Database));
        }

        return new(
            name, RedisServer.DoorName, session.Keyspace.Name, Readable(session.User?.ShownName ?? ""),
            session.Address, AuditOutcome.Unknown)
        {
            Class = Classes[spec.Index],
            Details = [.. details.Take(AuditLine.MaxDetails + 1)],
        };
    }

    /// <summary>Records a command that has run outside a batch, if the log wants it.</summary>
    public static void Record(RedisSession session, CommandSpec spec, Arguments words, ReadOnlySpan<byte> reply)
    {
        if (session.Keyspace.Audit.IsOn && (IsWanted(session, spec) || IsDenial(reply)))
        {
            Record(session, Describe(session, spec, words), reply);
        }
    }

    /// <summary>Records a command that the connection has answered. Some succeed without a reply.</summary>
    public static void RecordAnswer(RedisSession session, CommandSpec spec, Arguments words, ReadOnlySpan<byte> reply)
    {
        // SYNC records itself before the download begins.
        if (spec.Name != "sync") { Record(session, spec, words, reply.IsEmpty ? "+OK"u8 : reply); }
    }

    /// <summary>Records what the machine has noted about a command, if a script has called that command.</summary>
    public static AuditReceipt RecordInScript(RedisKeyspace keyspace, string user, string from, AccessDenial note)
    {
        if (note.Context != CommandContext.Script || !keyspace.Audit.IsOn) { return default; }
        var audited = new AuditEvent(
            "script-call", RedisServer.DoorName, keyspace.Name, Readable(user), from, AuditOutcome.Denied);
        return keyspace.Audit.Write(note.Reason == AccessReason.None
            ? audited with
            {
                Name = note.Object,
                Outcome = AuditOutcome.Ok,
                Details = [new("database", note.Place), new("script", "true")],
            }
            : audited with
            {
                Class = AuditClass.Write,
                Reason = "NOPERM",
                Details = [new(AuditTerms.EventOf($"{note.Reason}"), Readable(note.Object))],
            });
    }

    /// <summary>Records a command that <see cref="Describe"/> has described.</summary>
    /// <param name="session">The client.</param>
    /// <param name="command">The description.</param>
    /// <param name="reply">Begins with the command's reply; empty if the outcome is unknown.</param>
    public static void Record(RedisSession session, AuditEvent command, ReadOnlySpan<byte> reply)
    {
        // A password that lacks its prefix is an invalid rule, and the error quotes it. So only a command that
        // succeeded shows its rules, and only the first word of an error is shown.
        string? error = reply is [(byte)'-', .. var text]
            ? Encoding.Latin1.GetString(text[..Math.Max(0, text.IndexOfAny(" \r"u8))])
            : null;
        AuditOutcome outcome = error switch
        {
            null => reply.IsEmpty ? AuditOutcome.Unknown : AuditOutcome.Ok,
            _ when IsDenial(reply) => AuditOutcome.Denied,
            _ => AuditOutcome.Failed,
        };
        AuditReceipt line = session.Keyspace.Audit.Write(command with
        {
            Outcome = outcome,
            Reason = error is null || error.All(char.IsAsciiLetterUpper) ? error : "ERR", // A script chooses its error.
            Details = outcome == AuditOutcome.Ok
                ? command.Details
                : [.. command.Details.Where(static field => field.Key is not ("rules" or "settings"))],
        });
        session.Output.HoldFor(line);
    }

    // An administrative command is always recorded unless it is listed here.
    private static AuditClass Classify(CommandSpec spec) => spec.Name switch
    {
        "acl|dryrun" or "acl|getuser" or "acl|list" or "acl|log" or "acl|users" or "client|list" or "client|no-evict"
            or "client|unblock" or "cluster|replicas" or "cluster|slaves" or "config|get" or "module|list" or "replconf"
            or "slowlog|len" or "slowlog|get" or "latency|doctor" or "latency|graph" or "latency|histogram"
            or "latency|history" or "latency|latest" => AuditClass.Session,
        "script|flush" or "script|kill" or "function|load" or "function|delete" or "function|flush"
            or "function|restore" or "function|kill" => AuditClass.Admin,
        "subscribe" or "psubscribe" or "ssubscribe" or "function|dump" or "function|list" => AuditClass.Read,
        "eval" or "evalsha" or "fcall" or "script|load" or "publish" or "spublish" => AuditClass.Write,
        _ when (spec.Flags & CommandFlags.Admin) != 0 || spec.HasAny(CommandTraits.ReplacesDatabases) =>
            AuditClass.Admin,
        _ when (spec.Flags & CommandFlags.Write) != 0 => AuditClass.Write,
        _ => spec.IsReadOnly ? AuditClass.Read : AuditClass.Session,
    };

    private static IEnumerable<LogField> DetailsOf(CommandSpec spec, Arguments words)
    {
        IEnumerable<int> all = Enumerable.Range(1, words.Count - 1);
        return spec.Name switch
        {
            "acl|deluser" => all.Skip(1).Select(i => Field("user", words[i])),
            "acl|setuser" => all.Skip(1).Select(i => i == 2 ? Field("user", words[i]) : Rule(words[i])),
            "config|set" => all.Where(i => i % 2 == 0 && i + 1 < words.Count).Select(i => Setting(words, i)),
            "swapdb" => all.Select(i => Field("database", words[i])),
            "function|delete" => [Field("library", words[2])],
            "publish" or "spublish" => [Field("channel", words[1])],
            "subscribe" or "psubscribe" or "ssubscribe" => all.Select(i => Field("channel", words[i])),
            _ => CommandKeys.Of(spec, words).Where(key => key.Place < words.Count)
                .Select(key => new LogField("key", AuditTerms.TextOf(words[key.Place]))),
        };
    }

    private static bool SetsPassword(Arguments words) =>
        Enumerable.Range(0, words.Count).Any(i => i % 2 == 0 && Ascii.EqualsIgnoreCase(words[i], Settings.Password));

    private static LogField Setting(Arguments words, int place)
    {
        if (Ascii.EqualsIgnoreCase(words[place], Settings.Password)) { return new("user", AccessUser.Default); }
        string name = AuditTerms.TextOf(words[place]);
        bool isSecret = name.Contains("pass", StringComparison.OrdinalIgnoreCase)
            || name.Contains("auth", StringComparison.OrdinalIgnoreCase);
        return new("settings", isSecret ? name : $"{name}={AuditTerms.TextOf(words[place + 1])}");
    }

    private static LogField Rule(ReadOnlySpan<byte> rule) => rule switch
    {
        [(byte)'>' or (byte)'#', ..] => new("rules", ">(password)"),
        [(byte)'<' or (byte)'!', ..] => new("rules", "<(password)"),
        _ => Field("rules", rule),
    };

    private static LogField Field(string key, ReadOnlySpan<byte> word) =>
        new(key, Encoding.UTF8.GetString(word[..Math.Min(word.Length, MaxWordBytes)]));

    // The door keeps names as one character per byte.
    private static string Readable(string name) =>
        Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(name, 0, Math.Min(name.Length, MaxWordBytes)));
}
