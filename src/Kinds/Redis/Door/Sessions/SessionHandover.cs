using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Moves a session to another member when the keyspace leaves this one. The next door gets all that the client's next
/// commands depend on, and the commands that no member has run yet.
/// </summary>
/// <param name="session">The session.</param>
internal sealed class SessionHandover(RedisSession session)
{
    private const byte Format = 1; // Of what members send each other.
    private const byte IdentityPrefix = 0x80; // Comes before the format: client id u64 | no-touch u8.
    private const byte ListenerPrefix = 0x81; // Comes first: subscriptions bytes | tracking bytes.

    private ReplyWriter? _unserved; // Commands, in the form in which they come.

    /// <summary>True if the connection ends here and goes on at another member.</summary>
    public bool IsLeaving => _unserved is not null && session.IsClosing;

    /// <summary>Ends the connection's wait for input, so that it calls <see cref="TryLeave"/>. Any thread.</summary>
    public Action? Wake { get; set; }

    /// <summary>False if the client could miss something between two members without noticing.</summary>
    public bool CanMove => !session.Listens || (session.Keyspace.Node.Level >= FeatureLevel.RedisMovingListeners
        && !session.IsSentinel && !session.Keyspace.Monitors.Has(session)
        && session.Tracking.Mode is not { RedirectTo: not 0 } && !session.Subscriptions.TakesInvalidations);

    /// <summary>Ends the connection here if it must move, and can. An open transaction is finished first.</summary>
    public bool TryLeave()
    {
        if (!session.Keyspace.IsElsewhere || !CanMove || session.Transaction.IsOpen) { return false; }
        session.Subscriptions.Suspend();
        _unserved ??= new ReplyWriter(new ByteWriter());
        session.IsClosing = true;
        return true;
    }

    /// <summary>
    /// True if the connection has ended with the commands before this one. Either their outcome is unknown, so no
    /// command may follow them, or the connection moves, and this command moves with it.
    /// </summary>
    public bool HasEnded(Arguments words)
    {
        if (IsLeaving) { Keep(words); }
        return session.IsClosing;
    }

    /// <summary>Keeps a command for the next member, after <see cref="TryLeave"/> has succeeded.</summary>
    public void Keep(Arguments words)
    {
        _unserved!.Array(words.Count);
        for (int i = 0; i < words.Count; i++) { _unserved.Bulk(words[i]); }
    }

    /// <summary>Drops the commands that were kept so far.</summary>
    public void ForgetKept() => _unserved?.Bytes.Clear();

    /// <summary>Writes what the next door must know.</summary>
    /// <param name="rest">Input that has not been parsed.</param>
    /// <returns>Null: the connection has ended.</returns>
    public ByteWriter? Write(ReadOnlySpan<byte> rest)
    {
        if (_unserved is null) { return null; }
        var known = new ByteWriter();
        if (session.Listens)
        {
            known.U8(ListenerPrefix);
            known.Bytes(session.Subscriptions.Encode());
            known.Bytes(session.Tracking.Mode?.Encode() ?? []);
        }

        if (session.Keyspace.Members.AreOneRedis)
        {
            known.U8(IdentityPrefix);
            known.U64((ulong)session.Id);
            known.Bool(session.IsNoTouch);
        }

        known.U8(Format);
        known.U8((byte)session.Database);
        known.U8((byte)session.Protocol);
        known.Bool(session.ReadsHere);
        known.Bool(session.IsMute);
        known.VarUInt((ulong)session.Skipped);
        known.Text(session.Name);
        known.Text(session.LibraryName);
        known.Text(session.LibraryVersion);
        known.Text(session.Access.IsNew ? "" : session.User?.Name ?? AccessUser.Default);
        known.VarUInt(session.User?.Made ?? 0);
        session.Transaction.WriteWatched(known);
        known.Raw(_unserved.Bytes.Written);
        known.Raw(rest);
        return known;
    }

    /// <summary>Takes over what another member's door has written.</summary>
    /// <returns>The commands that have not run; null if the client must be disconnected.</returns>
    public async ValueTask<ReadOnlyMemory<byte>?> TakeOverAsync(ReadOnlyMemory<byte> known)
    {
        (byte[] subscriptions, byte[] tracking) = ReadListener(ref known);
        (string user, ulong made, int length) = Read(known.Span);
        if (length == 0 || (user.Length > 0 && !await session.Access.TryReturnAsync(user, made).ConfigureAwait(false)))
        {
            return null; // In a conditional expression, null would become empty memory.
        }

        if ((tracking.Length > 0 && !await session.Tracking.TryResumeAsync(tracking).ConfigureAwait(false))
            || (subscriptions.Length > 0
                && !await session.Subscriptions.TryResumeAsync(subscriptions).ConfigureAwait(false)))
        {
            return null;
        }

        return known[length..];
    }

    private static (byte[] Subscriptions, byte[] Tracking) ReadListener(ref ReadOnlyMemory<byte> known)
    {
        var reader = new ByteReader(known.Span);
        if (reader.U8() != ListenerPrefix) { return ([], []); }
        (byte[], byte[]) state = (reader.Bytes().ToArray(), reader.Bytes().ToArray());
        known = reader.Failed ? default : known[reader.Offset..];
        return state;
    }

    private (string User, ulong Made, int Length) Read(ReadOnlySpan<byte> known)
    {
        var reader = new ByteReader(known);
        if (known is [IdentityPrefix, ..])
        {
            reader.U8();
            long id = (long)reader.U64();
            session.IsNoTouch = reader.Bool();
            session.Renumber(id);
        }

        if (reader.U8() != Format) { return ("", 0, 0); }
        session.Select(reader.U8());
        session.Protocol = reader.U8();
        session.ReadsHere = reader.Bool();
        session.NeedsLinearizableRead = true;
        session.IsMute = reader.Bool();
        session.Skipped = reader.ReadCount(int.MaxValue);
        (session.Name, session.LibraryName, session.LibraryVersion) = (reader.Text(), reader.Text(), reader.Text());
        string user = reader.Text();
        ulong made = reader.VarUInt();
        session.Transaction.ReadWatched(ref reader);
        return (user, made, reader.Failed ? 0 : reader.Offset);
    }
}
