using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>What users were refused on this node lately, for ACL LOG. Any thread.</summary>
internal sealed class AccessLog(MemberClock clock)
{
    private const int MostHeld = 1000;
    private const long LongestHeld = 10_000; // Milliseconds: a client may be gone.
    private const long Together = 60_000; // Milliseconds within which the same refusal is counted, not noted again: as Redis.

    private readonly Lock _gate = new();
    private readonly LinkedList<Line> _lines = [];
    private readonly List<(string User, AccessDenial Denial, long Time)> _held = []; // Until the client's connection has its answer: only that knows who it is.
    private volatile bool _hasHeld;
    private int _most = 128;

    /// <summary>Takes the setting.</summary>
    public void Configure(string most)
    {
        lock (_gate)
        {
            _most = (int)Math.Clamp(long.Parse(most, CultureInfo.InvariantCulture), 0, int.MaxValue);
            Trim();
        }
    }

    /// <summary>Holds what the machine has refused.</summary>
    public void Hold(string user, IReadOnlyList<AccessDenial> denials)
    {
        lock (_gate)
        {
            if (_held.Count < MostHeld) { _held.AddRange(denials.Select(denial => (user, denial, clock.Milliseconds))); }
            _hasHeld = true;
        }
    }

    /// <summary>Notes what is held for a client's user.</summary>
    public void Take(RedisSession session)
    {
        if (!_hasHeld) { return; }
        lock (_gate)
        {
            string name = session.UserName;
            foreach ((string user, AccessDenial denial, _) in _held.Where(held => held.User == name))
            {
                Add(new Line(user, denial, clock.Milliseconds, Count: 1, session.Describe()));
            }

            _held.RemoveAll(held => held.User == name || clock.Milliseconds - held.Time > LongestHeld);
            _hasHeld = _held.Count > 0;
        }
    }

    /// <summary>Notes a refusal. One within a script also goes to the audit log, as no reply need show it.</summary>
    public void Add(string user, AccessDenial denial, RedisSession session)
    {
        session.Output.HoldFor(AuditedCommands.RecordInScript(session.Keyspace, user, session.Address, denial));
        lock (_gate) { Add(new Line(user, denial, clock.Milliseconds, Count: 1, session.Describe())); }
    }

    /// <summary>Merges the logs of the members, for a client's ACL LOG.</summary>
    public static async ValueTask<AccessLog> GatherAsync(RedisSession session, Arguments words)
    {
        var parts = await session.Keyspace.Members.GatherAsync(session, words).ConfigureAwait(false);
        var merged = new AccessLog(session.Keyspace.Node.Time) { _most = session.Keyspace.Access.Log._most };
        foreach (Line line in parts.SelectMany(merged.ReadPart).OrderBy(static line => line.Time)) { merged.Add(line); }
        return merged;
    }

    /// <summary>Writes this member's entries for <see cref="GatherAsync"/>, oldest first.</summary>
    public void WritePart(ByteWriter to)
    {
        lock (_gate)
        {
            long now = clock.Milliseconds; // One reading for all ages keeps their order.
            foreach (Line line in _lines.Reverse())
            {
                to.Text(line.User);
                to.U8((byte)line.Denial.Reason);
                to.Text(line.Denial.Object);
                to.U8((byte)line.Denial.Context);
                to.VarInt(now - line.Time);
                to.VarUInt((ulong)line.Count);
                to.Text(line.Client);
            }
        }
    }

    /// <summary>Forgets all.</summary>
    public void Clear()
    {
        lock (_gate) { _lines.Clear(); }
    }

    /// <summary>Answers ACL LOG.</summary>
    public void Write(ReplyWriter reply, long most)
    {
        Line[] lines;
        lock (_gate) { lines = [.. _lines.Take((int)Math.Clamp(most, 0, int.MaxValue))]; }
        reply.Array(lines.Length);
        foreach (Line line in lines)
        {
            reply.Map(7);
            reply.Bulk("count"u8);
            reply.Integer(line.Count);
            reply.Bulk("reason"u8);
            reply.Bulk(line.Denial.Reason switch
            {
                AccessReason.Command => "command"u8,
                AccessReason.Key => "key"u8,
                AccessReason.Channel => "channel"u8,
                _ => "auth"u8,
            });
            reply.Bulk("context"u8);
            reply.Bulk(line.Denial.Context switch
            {
                CommandContext.Transaction => "multi"u8,
                CommandContext.Script => "lua"u8,
                _ => "toplevel"u8,
            });
            reply.Bulk("object"u8);
            reply.Bulk(Encoding.Latin1.GetBytes(line.Denial.Object));
            reply.Bulk("username"u8);
            reply.Bulk(Encoding.Latin1.GetBytes(line.User));
            reply.Bulk("age-seconds"u8);
            reply.Double((clock.Milliseconds - line.Time) / 1000.0);
            reply.Bulk("client-info"u8);
            reply.Bulk(Encoding.Latin1.GetBytes(line.Client));
        }
    }

    private List<Line> ReadPart(ReadOnlyMemory<byte> part)
    {
        var lines = new List<Line>();
        long now = clock.Milliseconds;
        for (var reader = new ByteReader(part.Span); reader.Remaining > 0;)
        {
            string user = reader.Text();
            var denial = new AccessDenial((AccessReason)reader.U8(), reader.Text(), 0, (CommandContext)reader.U8());
            lines.Add(new(user, denial, now - reader.VarInt(), reader.ReadCount(int.MaxValue), reader.Text()));
        }

        return lines;
    }

    private void Add(Line added)
    {
        if (added.Denial.Reason == AccessReason.None) { return; }
        Line? known = _lines.FirstOrDefault(line => line.User == added.User && added.Time - line.Time < Together &&
            line.Denial with { Place = 0 } == added.Denial with { Place = 0 });
        if (known is not null) { _lines.Remove(known); }
        _lines.AddFirst(added with { Count = added.Count + (known?.Count ?? 0) });
        Trim();
    }

    private void Trim()
    {
        while (_lines.Count > _most) { _lines.RemoveLast(); }
    }

    private sealed record Line(string User, AccessDenial Denial, long Time, int Count, string Client);
}
