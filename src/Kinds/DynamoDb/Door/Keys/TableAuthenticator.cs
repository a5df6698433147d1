using System.Net;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Aws;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Keys;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Door.Keys;

/// <summary>
/// Identifies the senders of one connection's requests from this member's replica of the first shard. It waits for
/// other members only if that replica is too old, or before it refuses a key.
/// </summary>
internal sealed class TableAuthenticator(TableKeyspace keyspace, IPAddress client)
    : CallAuthenticator(DynamoDbKind.Machine.Name, "dynamodb", ChangeAccessKey.Keys, keyspace, client)
{
    private static readonly ReadLevel Recent = ReadLevel.Bounded(TimeSpan.FromSeconds(1));
    private static readonly TimeSpan SiteTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Sets the caller. Without the body, it checks everything but the value of the signature.</summary>
    /// <exception cref="DynamoDbException">The credentials are missing, malformed, expired or wrong.</exception>
    public async ValueTask IdentifyAsync(TableCall call, TableOperation operation, bool hasBody)
    {
        Keyspace current = call.Keyspace.Require();
        call.Shard = current.Shard;

        // A request that needs no quorum for its items needs none for its user.
        ReadLevel level = current.HasSites ? ReadLevel.Local
            : !operation.Writes && call.LevelOf(isConsistent: false) is { Kind: not ReadKind.Linearizable } weak ? weak
            : Recent;
        ReadResult read =
            await call.Keyspace.ShardClient.OpenAsync(current.Shard, level, call.Inline).ConfigureAwait(false);
        IReadView view = read.View ?? throw DynamoDbException.OfRead(read.Outcome);
        if (await CheckAsync(call, view, hasBody).ConfigureAwait(false) is { } refusal
            && !await TryRenewAsync(call, hasBody).ConfigureAwait(false))
        {
            throw Refuse(refusal);
        }
    }

    /// <summary>Sets the caller from a linearizable view. Returns false if this member cannot get one.</summary>
    public async ValueTask<bool> TryRenewAsync(TableCall call, bool hasBody)
    {
        Keyspace current = call.Keyspace.Require();
        call.Shard = current.Shard;
        using var timeout = new CancellationTokenSource(
            current.HasSites ? SiteTimeout : Timeout.InfiniteTimeSpan, call.Keyspace.Scheduler);
        ReadResult read = await call.Keyspace.ShardClient
            .OpenAsync(call.Shard, ReadLevel.Linearizable, stop: timeout.Token).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        if (await CheckAsync(call, view, hasBody).ConfigureAwait(false) is { } refusal) { throw Refuse(refusal); }
        return true;
    }

    private DynamoDbException Refuse(Refusal refusal)
    {
        Audit(refusal);
        return new(refusal.Code, refusal.Message);
    }

    // Disposes of the view.
    private async ValueTask<Refusal?> CheckAsync(TableCall call, IReadView view, bool hasBody)
    {
        using (view)
        {
            KvAuthState state = AuthQueries.State(view);
            call.Caller = WithoutUser(state);
            if (call.Caller.IsOpen) { return null; }
            string header = call.Header("authorization") ?? "";
            bool isLogin = call.Port?.Scheme == TableConnection.DashboardScheme
                && header.StartsWith(Basic, StringComparison.Ordinal);
            if (!isLogin || LoginOf(header) is not var (name, password)) { return Verify(call, view, state, hasBody); }
            KvUser? user = await RecognizeAsync(
                call.Keyspace.Passwords, AuthQueries.Candidates(view, name, AgreedTime), name, password, call.Gone)
                .ConfigureAwait(false);
            if (user is null || KeyOwner.Find(view, user.Name) is not { } owner) { return UnknownKey(name, null); }
            Audit(refusal: null, name, keyId: null);
            call.Caller = owner.Caller;
            return null;
        }
    }
}
