using System.Text;
using Quorate.Doors.Audit;
using Quorate.Node.Logging;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Records logins, changes of Redis users, and exports in the audit log.</summary>
internal static class AuditedCommands
{
    private const int MaxWordBytes = 1024;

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

    /// <summary>Describes a command before it runs. Returns null if it is not audited.</summary>
    public static AuditEvent? Describe(RedisSession session, CommandSpec spec, Arguments words)
    {
        if ((spec.Flags & CommandFlags.Admin) == 0 || !session.Keyspace.Audit.IsOn) { return null; }
        IEnumerable<int> rest = Enumerable.Range(0, words.Count).Skip(2);
        (string? name, IEnumerable<LogField> details) = spec.Name switch
        {
            "acl|deluser" => ("user-delete", rest.Select(i => Field("user", words[i]))),
            "acl|setuser" => ("user-set", rest.Select(i => i == 2 ? Field("user", words[i]) : Rule(words[i]))),
            "config|set" when rest.Any(i => i % 2 == 0 && Ascii.EqualsIgnoreCase(words[i], Settings.Password)) =>
                ("user-password", [new("user", AccessUser.Default)]),
            "sync" => ("snapshot", []),
            _ => (null, []),
        };
        return name is null ? null : new(
            name, RedisServer.DoorName, session.Keyspace.Name, Readable(session.User?.ShownName ?? ""),
            session.Address, AuditOutcome.Unknown)
        {
            Details = [.. details.Take(AuditLine.MaxDetails + 1)],
        };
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
            "NOAUTH" or "NOPERM" => AuditOutcome.Denied,
            _ => AuditOutcome.Failed,
        };
        session.Keyspace.Audit.Write(command with
        {
            Outcome = outcome,
            Reason = error,
            Details = [.. command.Details.Where(field => outcome == AuditOutcome.Ok || field.Key == "user")],
        });
    }

    /// <summary>Records the audited commands of a transaction, given with their places in its batch.</summary>
    public static void RecordTransaction(
        RedisSession session, List<(int Place, AuditEvent Command)> commands, ReadOnlySpan<byte> replies)
    {
        bool hasRun = replies is [(byte)'*', not (byte)'-', ..];
        (int at, int reached) = (hasRun ? RespScan.EndOfLine(replies, 0) : 0, 0);
        foreach ((int place, AuditEvent command) in commands)
        {
            for (; hasRun && reached < place; reached++) { at = RespScan.EndOfReply(replies, at); }
            Record(session, command, hasRun || replies is [] or [(byte)'-', ..] ? replies[at..] : "-EXECABORT "u8);
        }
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
