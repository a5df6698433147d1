using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/*
 * The keyspace may leave this node while the client is connected. Then the door of another member goes on with the connection, and is told all that the client's next commands depend
 * on. What he had asked for and nobody has done goes with it.
 */
internal sealed partial class RedisSession
{
    private const byte Format = 1; // Of what members tell each other.
    private const byte IdentityPrefix = 0x80; // Comes before the format: client id u64 | no-touch u8.

    private ReplyWriter? _unserved; // Commands, in the form in which they come.
    private ByteWriter _left = new();

    /// <summary>True if he is told what others do. Some of it may be lost on the way to another member.</summary>
    public bool Listens => IsSubscribed || Tracking is not null || Keyspace.Monitors.Has(this);

    /// <summary>Ends the connection here if it has to go on elsewhere, and can: a transaction that was begun is brought to its end first.</summary>
    public bool TryLeave()
    {
        if (!Keyspace.IsElsewhere || Listens || _transaction is not null) { return false; }
        _unserved ??= new ReplyWriter(_left = new());
        IsClosing = true;
        return true;
    }

    /// <summary>What the next door must know.</summary>
    /// <param name="rest">What has come and was not looked at.</param>
    /// <returns>Null: the connection has ended.</returns>
    public ByteWriter? TellNext(ReadOnlySpan<byte> rest)
    {
        if (_unserved is null) { return null; }
        var known = new ByteWriter();
        if (Keyspace.Members.AreOneRedis)
        {
            known.U8(IdentityPrefix);
            known.U64((ulong)Id);
            known.Bool(IsNoTouch);
        }

        known.U8(Format);
        known.U8((byte)Database);
        known.U8((byte)Protocol);
        known.Bool(ReadsHere);
        known.Bool(IsMute);
        known.VarUInt((ulong)Skipped);
        foreach (string text in (ReadOnlySpan<string>)[Name, LibraryName, LibraryVersion, _isNew ? "" : UserName]) { known.Text(text); }
        known.VarUInt(_user?.Made ?? 0);
        known.VarUInt((ulong)_watched.Count);
        foreach ((int database, byte[] key, LogIndex changed) in _watched)
        {
            known.U8((byte)database);
            known.Bytes(key);
            known.VarUInt(changed.Value);
        }

        known.Raw(_left.Written);
        known.Raw(rest);
        return known;
    }

    /// <summary>Takes over what another member's door has told.</summary>
    /// <returns>The commands that nobody has served yet; null if it is not understood, or the client's user is another one by now.</returns>
    public async ValueTask<ReadOnlyMemory<byte>?> GoOnAsync(ReadOnlyMemory<byte> known)
    {
        (string user, ulong made, int length) = Read(known.Span);
        return length > 0 && (user.Length == 0 || await TryReturnAsync(user, made).ConfigureAwait(false)) ? known[length..] : null;
    }

    private (string User, ulong Made, int Length) Read(ReadOnlySpan<byte> known)
    {
        var reader = new ByteReader(known);
        if (known is [IdentityPrefix, ..])
        {
            reader.U8();
            Keyspace.Sessions.TryRemove(Id, out _);
            (Id, IsNoTouch) = ((long)reader.U64(), reader.Bool());
            Keyspace.Sessions[Id] = this;
        }

        if (reader.U8() != Format) { return ("", 0, 0); }
        Database = reader.U8();
        Protocol = reader.U8();
        ReadsHere = reader.Bool();
        _hasUnseen = true; // Nobody has told what he has seen: his first read here is linearizable.
        IsMute = reader.Bool();
        Skipped = reader.Count(int.MaxValue);
        (Name, LibraryName, LibraryVersion) = (reader.Text(), reader.Text(), reader.Text());
        string user = reader.Text();
        ulong made = reader.VarUInt();
        for (int watched = reader.Count(MostWatched); watched > 0; watched--) { _watched.Add((reader.U8(), reader.Bytes().ToArray(), new(reader.VarUInt()))); }
        return (user, made, reader.Failed ? 0 : reader.Offset);
    }

    // He has shown his password there, or needs none.
    private async ValueTask<bool> TryReturnAsync(string name, ulong made)
    {
        while (Keyspace.TryFind(out ShardId shard, out _))
        {
            ReadResult read = await Keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, Gone).ConfigureAwait(false);
            if (read.View is not { } view) { return false; }
            AccessUser? user;
            using (view) { user = new StructureReader(view, read.Clock, unixTime: 0, seed: 0).FindUser(name); }
            if (user?.Made != made) { return false; }
            if (!Keyspace.Access.TryEnter(this, user)) { continue; }
            _isNew = false;
            return true;
        }

        return false;
    }

    // The connection has ended with the commands before this one: nobody knows what became of them, so none may follow. Or it goes on elsewhere, and this one with it.
    private bool HasEnded(Arguments words)
    {
        if (IsClosing && _unserved is not null) { Keep(words); }
        return IsClosing;
    }

    private void Keep(Arguments words)
    {
        _unserved!.Array(words.Count);
        for (int i = 0; i < words.Count; i++) { _unserved.Bulk(words[i]); }
    }

    // True if nobody has served what is left of the batch, and another member will.
    private bool TryLeave(RequestOutcome outcome)
    {
        if (outcome != RequestOutcome.NoShard || !TryLeave()) { return false; }
        if (!IsMute) { Output.Write(_bytes.Written); } // Of what was done of the batch.
        _bytes.Clear();
        _batch.ForEach(Keep);
        return true;
    }
}
