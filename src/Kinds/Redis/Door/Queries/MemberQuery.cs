using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>A query of <see cref="MemberCalls"/>. It concerns a member's clients and needs no view.</summary>
internal sealed class MemberQuery(RedisKeyspace keyspace, QueryCode code, ReadOnlyMemory<byte> body)
    : BytesQuery((byte)code, consistency: null)
{
    /// <inheritdoc/>
    public override bool ChangesNothing => false;

    /// <inheritdoc/>
    public override bool SkipsDisconnected => false;

    /// <inheritdoc/>
    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        await keyspace.Configuration.LookAsync().ConfigureAwait(false);
        switch (code)
        {
            case QueryCode.Refresh:
                await keyspace.Configuration.RefreshAsync().ConfigureAwait(false);
                return Done(default);
            case QueryCode.PublishAddress:
                await keyspace.TryPublishAddressAsync().ConfigureAwait(false);
                return Done(default);
            case QueryCode.MapFetch:
                return Done(keyspace.MapFetches.Answer(body.Span));
            case QueryCode.Subscribe:
                return keyspace.Feeds.TryAddSubscriber(body.Span) ? Done(default) : Declined;
            case QueryCode.Changes:
                return keyspace.ChangeSenders.Answer(body.Span) is { } answer ? Done(answer) : Declined;
            case QueryCode.Addresses:
                string scheme = Encoding.ASCII.GetString(body.Span);
                return Done(SentinelMember.Own(keyspace, scheme).Encode());
            case QueryCode.Feed:
                return Done(keyspace.Feeds.Receive(body.Span));
        }

        if (Request.Read(body) is not { } request || !await IsAllowedAsync(request).ConfigureAwait(false))
        {
            return Declined;
        }

        if (keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        ReadOnlyMemory<byte> reply = code == QueryCode.FindClient
            ? new[] { keyspace.Sessions.ContainsKey(request.ClientId) ? (byte)1 : (byte)0 }
            : await MemberParts.RunAsync(keyspace, request.Words, request.Member, request.ClientId)
                .ConfigureAwait(false);
        return Done(reply);
    }

    protected override void Write(ByteWriter to) => to.Raw(body.Span);

    // The member that asks may be behind and not know yet that a password was set or a right was revoked.
    private async ValueTask<bool> IsAllowedAsync(Request request)
    {
        if (CommandTable.Resolve(request.Words) is not { } spec || !spec.Takes(request.Words.Count)) { return false; }
        if (!keyspace.TryFind(out ShardId shard, out _)) { return false; }
        ReadResult read = await keyspace.Node.ReadAsync(shard, ReadLevel.Local).ConfigureAwait(false);
        using IReadView? view = read.View;
        return view is not null &&
            new StructureReader(view, clock: 0, unixTime: 0, seed: 0).FindUser(request.User) is { } user &&
            user.ForSession(request.Made) is not null && (user.IsOpen || !request.IsNew) &&
            user.Judge(spec, request.Words) is null;
    }

    private sealed record Request(NodeId Member, long ClientId, string User, ulong Made, bool IsNew, Arguments Words)
    {
        public static Request? Read(ReadOnlyMemory<byte> body)
        {
            var reader = new ByteReader(body.Span);
            var request = new Request(
                new(reader.U64()), reader.VarInt(), reader.Text(), reader.VarUInt(), reader.Bool(), new Arguments());
            return request.Words.TryRead(body, ref reader) && request.Words.Count > 0 ? request : null;
        }
    }
}
