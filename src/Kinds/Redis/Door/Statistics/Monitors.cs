using System.Globalization;
using System.Text;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>MONITOR: clients who see every command for the keyspace.</summary>
/// <param name="feeds">Carries this member's commands to the monitors of other members.</param>
/// <param name="clock">Dates the commands.</param>
internal sealed class Monitors(MemberFeeds feeds, TimeProvider clock)
{
    // A line is built outside the memory budget, and quoting can make it four times as long as its command.
    private const int MaxShownBytes = 256 * 1024;

    private readonly Lock _gate = new();
    private volatile RedisSession[] _all = [];

    /// <summary>True if anybody looks.</summary>
    public bool HasAny => _all.Length > 0 || feeds.HasMonitors;

    /// <summary>The clients of this member that see the commands of all members.</summary>
    public IEnumerable<RedisSession> ClusterWide =>
        _all.Where(static session => session.AnswersForCluster && !session.Access.IsRevoked);

    /// <summary>True if a client looks.</summary>
    public bool Has(RedisSession session) => _all.Contains(session);

    /// <summary>A client begins to look.</summary>
    public void Add(RedisSession session)
    {
        lock (_gate)
        {
            if (!_all.Contains(session)) { _all = [.. _all, session]; }
        }
    }

    /// <summary>A client looks no more.</summary>
    public void Remove(RedisSession session)
    {
        lock (_gate)
        {
            if (_all.Contains(session)) { _all = [.. _all.Where(other => other != session)]; }
        }
    }

    /// <summary>Shows a command, but no password.</summary>
    public void Tell(RedisSession from, CommandSpec spec, Arguments words)
    {
        if ((spec.Flags & CommandFlags.Admin) != 0 || ((spec.Flags & CommandFlags.SkipMonitor) != 0 && spec.Group != "scripting")) { return; }
        string client = string.Create(CultureInfo.InvariantCulture, $"{from.Database} {from.Address}");
        Tell(client, PasswordArguments.Hide(spec, words));
    }

    /// <summary>Shows a command, whoever runs it.</summary>
    public void Tell(string from, Arguments words)
    {
        double seconds = clock.GetUtcNow().ToUnixTimeMilliseconds() / 1000.0;
        var line = new StringBuilder().Append(CultureInfo.InvariantCulture, $"+{seconds:F6} [{from}]");
        (int room, int shown) = (MaxShownBytes, 0);
        for (; shown < words.Count && room > 0; shown++)
        {
            ReadOnlySpan<byte> word = words[shown];
            line.Append(' ');
            Quote(line, word[..Math.Min(word.Length, room)], word.Length - room);
            room -= word.Length + 1;
        }

        if (shown < words.Count)
        {
            line.Append(CultureInfo.InvariantCulture, $" \"... ({words.Count - shown} more arguments)\"");
        }

        byte[] bytes = Encoding.Latin1.GetBytes(line.Append("\r\n").ToString());
        var message = new PushMessage(bytes);
        foreach (RedisSession session in _all)
        {
            if (!session.Access.IsRevoked) { session.Output.Push(message); }
        }

        feeds.Monitor(bytes);
    }

    private static void Quote(StringBuilder to, ReadOnlySpan<byte> word, int omitted)
    {
        to.Append('"');
        foreach (byte b in word)
        {
            _ = b switch
            {
                (byte)'\\' or (byte)'"' => to.Append('\\').Append((char)b),
                (byte)'\n' => to.Append("\\n"),
                (byte)'\r' => to.Append("\\r"),
                (byte)'\t' => to.Append("\\t"),
                7 => to.Append("\\a"),
                8 => to.Append("\\b"),
                >= 32 and < 127 => to.Append((char)b),
                _ => to.Append(CultureInfo.InvariantCulture, $"\\x{b:x2}"),
            };
        }

        if (omitted > 0) { to.Append(CultureInfo.InvariantCulture, $"... ({omitted} more bytes)"); }
        to.Append('"');
    }
}
