using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Machine.Events;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.S3.Door.Notifications;

/// <summary>Decides whether the author of a rule may still read what its events report, as of one view.</summary>
/// <param name="view">The index.</param>
/// <param name="index">Its shard.</param>
/// <param name="policies">The parsed bucket policies.</param>
/// <param name="level">The feature level of all members.</param>
internal sealed class EventAccess(IStoreReader view, ShardId index, PolicyCache policies, int level)
{
    // In a stored target, it precedes the name of a user of the keyspace itself.
    private const char OwnUser = '\u0001';

    private readonly KvAuthState _state = AuthQueries.State(view);
    private readonly KvAccessCache _users = new();

    /// <summary>Returns the <see cref="RelayTarget.User"/> to store in a caller's rules.</summary>
    public static string AuthorOf(KeyCaller caller, int level) =>
        ClusterUser.IsQualified(caller.User) ? caller.Name
        : caller.User.Length > 0 && level >= FeatureLevel.EventAuthors ? OwnUser + caller.User
        : "";

    /// <summary>Returns the name of a stored target's author, for people.</summary>
    public static string NameOf(RelayTarget stored) => stored.User.TrimStart(OwnUser);

    /// <summary>Returns a stored target as its destination sees it, where the keyspace's users are anonymous.</summary>
    public static RelayTarget Outside(RelayTarget stored) =>
        stored.User is [OwnUser, ..] ? stored with { User = "" } : stored;

    /// <summary>
    /// Returns the target with whose user an event may leave, or null if it must wait. A user who sets the bucket's
    /// rules again takes over the events that wait for the same destination.
    /// </summary>
    public RelayTarget? SenderOf(RelayTarget stored, BucketEvent waiting)
    {
        if (MayRead(stored.User, waiting.Bucket, waiting.Key)) { return Outside(stored); }
        StoredDocument? document = BucketQueries.Find(view, waiting.Bucket) is { } bucket
            ? BucketQueries.Document(view, bucket, BucketDocument.Notifications)
            : null;
        RelayTarget? current = (document is null ? null : NotificationRules.Decode(document.Bytes))?.Rules
            .Select(static rule => rule.Target).FirstOrDefault(one => stored == one with { User = stored.User });
        return current is not null && MayRead(current.User, waiting.Bucket, waiting.Key) ? Outside(current) : null;
    }

    /// <summary>True if an author may list or get an object. An event shows no more than either does.</summary>
    public bool MayRead(string author, string bucket, string key)
    {
        // Until the upgrade is finished, the keyspace's own users cannot put their name on a rule.
        if (!_state.IsEnabled || (author.Length == 0 && level < FeatureLevel.EventAuthors)) { return true; }
        if (CallerOf(author, bucket) is not { } caller) { return false; }
        BucketRules rules = BucketQueries.Find(view, bucket) is { } found ? policies.Find(view, index, found) : default;
        return Allows(S3Action.ListBucket, bucket) || Allows(S3Action.GetObject, $"{bucket}/{key}");

        bool Allows(S3Action action, string resource)
        {
            PolicyEffect? effect = rules.Policy?.EvaluateUnconditional(
                caller.IsAnonymous ? null : caller.Name, action, resource,
                rules.Block.HasFlag(PublicAccessBlock.RestrictPublicBuckets));
            return effect == PolicyEffect.Allow
                || (effect != PolicyEffect.Deny && BucketAccess.Has(caller, Right.ReadKey, bucket, key));
        }
    }

    private KeyCaller? CallerOf(string author, string bucket)
    {
        if (author.Length == 0)
        {
            return !_state.IsLocked || PublicBuckets.IsAllowed(view, bucket) ? KeyCaller.Anonymous : null;
        }

        string? user = author is [OwnUser, .. var own] ? own : ClusterUsers.Find(view, author)?.QualifiedName;
        return user is not null && _users.Find(view, _state.Revision, user) is { } access ? new(user, access) : null;
    }
}
