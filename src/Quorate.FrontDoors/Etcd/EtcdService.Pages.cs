using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.FrontDoors.Etcd;

// For pages that this process serves itself. They are answered by this node's own state: who looks for the reason why there is no leader must be let in, and see something.
internal sealed partial class EtcdService
{
    /// <summary>True if users are asked for, as far as this node knows.</summary>
    public async ValueTask<bool> AsksForUsers(CancellationToken stop)
    {
        ReadResult read = await _node.ReadAsync(_shard, ReadLevel.Local, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view) { return _auth.StateOf(view).IsEnabled; }
    }

    /// <summary>Looks at a password, which takes as long as any login.</summary>
    /// <returns>The revision of the password, for <see cref="RightsOf"/>; or why it is not taken.</returns>
    public async ValueTask<(long Revision, EtcdError? Error)> Recognize(string name, string password, CancellationToken stop)
    {
        bool hasLeader = _node.StatusOf(_shard) is { Leader.IsNone: false };
        ReadResult read = await _node.ReadAsync(_shard, hasLeader ? ReadLevel.Linearizable : ReadLevel.Local, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return (0, EtcdErrors.Of(read.Outcome)); }
        KvUser? user;
        using (view) { user = AuthQueries.User(view, name); }
        bool isRight = await _passwords.IsRight(user is { HasPassword: true } ? user.Password : default, password, _options.Auth.PasswordCost, stop).ConfigureAwait(false);
        return user is { HasPassword: true } && isRight ? (user.PasswordRevision, null) : (0, EtcdErrors.AuthFailed);
    }

    /// <summary>Whether a user has the role root; null if he is gone, or has another password by now.</summary>
    public async ValueTask<bool?> RightsOf(string name, long passwordRevision, CancellationToken stop)
    {
        ReadResult read = await _node.ReadAsync(_shard, ReadLevel.Local, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return null; }
        using (view)
        {
            // A password may be newer than this node's state.
            if (AuthQueries.User(view, name) is not { } user || user.PasswordRevision > passwordRevision) { return null; }
            return user.IsRoot;
        }
    }

    /// <summary>Reads the first keys of a range, about a page of them, without a look at the rest.</summary>
    /// <param name="query">Not sorted.</param>
    /// <param name="call">Who may read them all.</param>
    public async ValueTask<(RangeResult Result, EtcdError? Error)> ReadSome(RangeQuery query, EtcdCall call)
    {
        (IReadView? view, EtcdError? error) = await Read(ReadLevel.Local, call, allowedOnLearner: true, KvNeeds.Range(query.Key, query.RangeEnd)).ConfigureAwait(false);
        if (view is null) { return (default, error); }
        RangeResult result;
        using (view) { result = await ReadPage(view, query, call.Stop).ConfigureAwait(false); }
        return result.Refusal == KvRefusal.None ? (result, null) : (default, ErrorOf(result.Refusal));
    }
}
