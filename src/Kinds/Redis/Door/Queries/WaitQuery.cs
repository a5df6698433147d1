using System.Text;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs a blocking command at a member that holds its keys, in one queue with that member's own clients.
/// </summary>
/// <remarks>
/// The request is: client id u64, only in <see cref="QueryCode.WaitAsClient"/> | milliseconds left varuint | database
/// u8 | protocol u8 | words | log command. The answer is the machine's reply.
/// </remarks>
internal sealed class WaitQuery(
    RedisKeyspace keyspace, long? clientId, long milliseconds, int database, int protocol, Arguments words,
    ReadOnlyMemory<byte> command)
    : BytesQuery((byte)(clientId is null ? QueryCode.Wait : QueryCode.WaitAsClient), consistency: null)
{
    /// <inheritdoc/>
    public override bool ChangesNothing => false;

    /// <summary>Decodes a request. Returns null if it is malformed.</summary>
    public static WaitQuery? Decode(RedisKeyspace keyspace, QueryCode code, ReadOnlyMemory<byte> body)
    {
        var from = new ByteReader(body.Span);
        long? clientId = code == QueryCode.WaitAsClient ? (long)from.U64() : null;
        long milliseconds = (long)Math.Min(long.MaxValue, from.VarUInt());
        (int database, int protocol, var words) = (from.U8(), from.U8(), new Arguments());
        if (!words.TryRead(body, ref from) || CommandTable.Resolve(words) is null) { return null; }
        return new(keyspace, clientId, milliseconds, database, protocol, words, body[from.Offset..]);
    }

    /// <inheritdoc/>
    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        CommandSpec spec = CommandTable.Resolve(words)!;
        BlockedClients.Waiter? waiter = keyspace.Blocked.Add(database, spec, words);
        try
        {
            QueryResult<ReadOnlyMemory<byte>> result = await WaitAsync(source, spec, waiter).ConfigureAwait(false);
            if (clientId is not { } id) { return result; }
            keyspace.Blocked.ReleasePlace(id);
            if (result is { IsDone: true, Value.Length: > 1 } && ReplyLimit.NeededIn(result.Value.Span) > 0)
            {
                keyspace.Blocked.KeepPlace(waiter, id);
                waiter = null;
            }

            return result;
        }
        finally
        {
            waiter?.Dispose();
        }
    }

    private async ValueTask<QueryResult<ReadOnlyMemory<byte>>> WaitAsync(
        QuerySource source, CommandSpec spec, BlockedClients.Waiter waiter)
    {
        long begun = keyspace.Scheduler.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            source.Stop.ThrowIfCancellationRequested();
            QueryResult<ReadOnlyMemory<byte>> result = await RefusalAsync(spec).ConfigureAwait(false)
                ?? await new CommandQuery(keyspace, command, waiter.ExpectsWork).RunAsync(source).ConfigureAwait(false);
            if (!result.IsDone || result.Value.Length < 2) { return result; }
            (byte head, ReadOnlyMemory<byte> reply) = (result.Value.Span[0], result.Value[1..]);
            if (reply.Span[0] == (byte)'-') { waiter.PassOn(); }
            if (!isFirst && BlockedReply.InPlaceOf(reply.Span, spec, protocol) is { } other) { reply = other; }
            long left = milliseconds - (long)keyspace.Scheduler.GetElapsedTime(begun).TotalMilliseconds;
            if (!WaitTime.FoundNothing(reply.Span) || left <= 0) { return Done((byte[])[head, .. reply.Span]); }

            // The node forwards commands for a shard that has just left, but no change would wake the client here.
            if (!source.Node.CanServe(source.Shard)) { return Declined; }
            if (clientId is { } id) { keyspace.Blocked.Name(waiter, id); }
            await waiter.WaitAsync(TimeSpan.FromMilliseconds(Math.Min(left, int.MaxValue)), source.Stop)
                .ConfigureAwait(false);
            if (waiter.Reason is not { } reason) { continue; }
            if (reason.Length > 0) { reply = Encoding.ASCII.GetBytes($"-{reason}\r\n"); }
            return Done((byte[])[head, .. reply.Span]);
        }
    }

    protected override void Write(ByteWriter to)
    {
        if (clientId is { } id) { to.U64((ulong)id); }
        to.VarUInt((ulong)milliseconds);
        to.U8((byte)database);
        to.U8((byte)protocol);
        words.Write(to);
        to.Raw(command.Span);
    }

    // A waiting command carries the permissions from its start, so the first shard must confirm each attempt.
    private async ValueTask<QueryResult<ReadOnlyMemory<byte>>?> RefusalAsync(CommandSpec spec)
    {
        await keyspace.Configuration.LookAsync().ConfigureAwait(false);
        (string name, ulong made) = CommandBatch.SenderOf(command.Span);
        if (name == AccessUser.Default && keyspace.Access.IsOpen) { return null; }
        if (!keyspace.TryFind(out ShardId first, out _)) { return Declined; }
        ReadResult read = await keyspace.ShardClient.OpenAsync(first, ReadLevel.Linearizable).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null)
        {
            return new(OutcomeErrors.Of(read.Outcome) is null ? RequestOutcome.NoLeader : read.Outcome, default);
        }

        AccessUser? user;
        try
        {
            user = new StructureReader(view, read.Clock, unixTime: 0, seed: 0).FindUser(name);
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, first); // The shard client would report it for the shard of the keys.
            return Declined;
        }

        AccessDenial? denial =
            user?.ForSession(made) is not null ? user.Judge(spec, words) : new AccessDenial(AccessReason.User, "");
        if (denial is null) { return null; }
        var reply = new ByteWriter();
        reply.U8((byte)database);
        new ReplyWriter(reply).Error(denial.Error);
        return Done(reply.WrittenMemory);
    }
}
