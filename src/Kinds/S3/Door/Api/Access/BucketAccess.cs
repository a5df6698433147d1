using System.Text;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Door.Api.Access;

/// <summary>What a caller may do in one bucket, as of one view. It can be used after the view is closed.</summary>
internal sealed class BucketAccess
{
    private readonly string _name;
    private readonly KeyCaller _caller;
    private readonly RequestFacts _request;

    /// <summary>Reads the rules of a bucket, which need not exist.</summary>
    public BucketAccess(
        IStoreReader view, ShardId index, PolicyCache policies, string name, KeyCaller caller, RequestFacts request)
    {
        (_name, _caller, _request) = (name, caller, request);
        Bucket = name.Length == 0 ? null : BucketQueries.Find(view, name);
        Rules = Bucket is null ? default : policies.Find(view, index, Bucket);

        // Most requests of users need no answer, and save the reads.
        bool asksAboutLock = caller.Access is null || request.Operation is "PutBucketPolicy" or "GetBucketPolicyStatus";
        IsClosedByLock = asksAboutLock && !caller.IsOpen && AuthQueries.State(view).IsLocked
            && !PublicBuckets.IsAllowed(view, name);
    }

    /// <summary>The bucket, or null if it does not exist.</summary>
    public Bucket? Bucket { get; }

    /// <summary>The bucket's policy and public access block.</summary>
    public BucketRules Rules { get; }

    /// <summary>
    /// True if the cluster's lock keeps anonymous clients out of the bucket. It is set only for their requests, and for
    /// those that store or describe a policy.
    /// </summary>
    public bool IsClosedByLock { get; }

    /// <summary>True if <see cref="TargetOf"/> reads the object.</summary>
    public bool ReadsTags => Rules.Policy is { ReadsTags: true };

    /// <summary>False if the caller is denied whatever the body of the request says.</summary>
    public bool MayAllowSomething => !IsLockedOut && (Rules.Policy is not null || Has(_caller, Right.SomeKey, _name));

    private bool IsLockedOut => IsClosedByLock && _caller.Access is null;

    /// <summary>True if the caller's roles give a right for a key or a prefix.</summary>
    public static bool Has(KeyCaller caller, Right right, string bucket, string key = "")
    {
        if (caller.Access is not { } user) { return caller.IsOpen; }
        if (user.IsRoot || right == Right.User) { return true; }
        byte[] path = Encoding.UTF8.GetBytes($"{bucket}/{key}");
        return right switch
        {
            Right.SomeKey => user.MayUseSome(path, Privileges.All | Privileges.Add)
                || user.HasAnyByName(Privileges.All | Privileges.Add, bucket),
            Right.ReadKey => Covers(Privileges.Read, []),
            Right.WriteKey => Covers(Privileges.Write, []),
            Right.AddKey => Covers(Privileges.Write | Privileges.Add, []),
            Right.DestroyVersion => Covers(Privileges.Write, []) && Covers(Privileges.Read | Privileges.Manage, []),
            Right.ManageKey => Covers(Privileges.Manage, []),
            Right.ReadPrefix => Covers(Privileges.Read, EndOf(path)),
            Right.ReadSettings =>
                Covers(user.OfCluster is null ? Privileges.Read : Privileges.Read | Privileges.Manage, EndOf(path)),
            Right.ManageBucket => Covers(Privileges.Manage, EndOf(path)),
            Right.ReportBucket => Covers(Privileges.Manage, EndOf(path)) && Covers(Privileges.Read, EndOf(path)),
            _ => false,
        };

        // The exact name of a bucket stands for all of its keys.
        bool Covers(Privileges any, ReadOnlySpan<byte> end) =>
            user.HasAny(any, path, end) || user.HasAnyByName(any, bucket);
    }

    /// <summary>Describes an object, with its tags if the policy asks about them.</summary>
    public AccessTarget TargetOf(IStoreReader view, string key, VersionId? version) => new(
        key, version, ReadsTags && key.Length > 0 ? ObjectQueries.Find(view, Bucket!, key, version)?.Tags ?? [] : []);

    /// <summary>True if a role or the policy allows an action, and the policy does not deny it.</summary>
    public bool Allows(S3Action action, in AccessTarget target)
    {
        if (IsLockedOut) { return false; }
        bool destroysVersion = target.Version is not null && action == S3Action.DeleteObject
            && Bucket?.Versioning != Versioning.Off;
        Right right = destroysVersion ? Right.DestroyVersion
            : action.Right == Right.WriteKey && _request.IsUpload ? Right.AddKey
            : action.Right;
        return PolicyAllows(action, target)
            ?? Has(_caller, right, _name, action.IsListing ? _request.Head.Query("prefix") ?? "" : target.Key);
    }

    /// <summary>True if an upload that is allowed may also replace an object.</summary>
    /// <remarks>A policy leaves conditions to other steps of a multipart upload, which the grant passes.</remarks>
    public bool MayReplace(in AccessTarget target) =>
        Has(_caller, Right.WriteKey, _name, target.Key) || !Has(_caller, Right.AddKey, _name, target.Key)
        || (_request.Step == UploadSteps.None && PolicyAllows(S3Action.PutObject, target) == true);

    /// <summary>
    /// Throws unless the caller may learn that a key does not exist. That needs a role that covers the key, or the
    /// permission to list it.
    /// </summary>
    public void RequireSightOfAbsence(string key)
    {
        bool isAllowed = PolicyAllows(S3Action.ListBucket, new("") { ImpliedPrefix = key })
            ?? (Has(_caller, Right.ReadKey, _name, key) || Has(_caller, Right.AddKey, _name, key));
        if (!isAllowed) { throw ApiErrors.Denied(S3Action.ListBucket); }
    }

    /// <summary>Throws unless the action is allowed.</summary>
    public void Require(S3Action action, in AccessTarget target)
    {
        if (!Allows(action, target)) { throw Denial(action, target.Version); }
    }

    /// <summary>Throws if the caller may not use an upload, although the action is allowed on its key.</summary>
    /// <remarks>
    /// The steps of an upload show or test the ETags of its parts. So a grant to write without one to read covers only
    /// the user's own uploads.
    /// </remarks>
    public void RequireUseOfUpload(IStoreReader view, UploadId id, S3Action action, in AccessTarget target)
    {
        if (_caller.Access?.OfCluster is null || Bucket is not { } bucket
            || Has(_caller, Right.ReadKey, _name, target.Key) || PolicyAllows(action, target) == true)
        {
            return;
        }

        if (ObjectQueries.FindUpload(view, bucket, target.Key, id) is { } upload)
        {
            if (upload.Owner == _caller.Name) { return; }
            throw new S3Exception(
                S3Error.AccessDenied, "Access Denied. Using another user's upload needs the right to read its key.");
        }

        // A completed upload keeps its parts. Another user's new upload could get any other id before the commit.
        if (ObjectQueries.PartsOf(view, ObjectQueries.ContentOf(bucket, id), after: 0, max: 1).Count == 0)
        {
            throw new S3Exception(S3Error.NoSuchUpload);
        }
    }

    /// <summary>Returns the error for an action that is not allowed. It does not show if the bucket exists.</summary>
    public S3Exception Denial(S3Action action, VersionId? version) => !IsLockedOut
        ? ApiErrors.Denied(action, version)
        : new(
            S3Error.AccessDenied,
            "Access Denied. The cluster is locked, so requests must be signed. An administrator can exempt a bucket "
            + "with 'quorate auth allow-public'.");

    /// <summary>Returns the bucket or throws. It follows the access check, so it reveals no name to others.</summary>
    public Bucket RequireBucket() => Bucket ?? throw new S3Exception(S3Error.NoSuchBucket).With("BucketName", _name);

    // Returns null if the roles decide.
    private bool? PolicyAllows(S3Action action, in AccessTarget target)
    {
        if (Rules.Policy is not { } policy || (action.ManagesPolicy && Has(_caller, Right.Administer, _name)))
        {
            return null;
        }

        var question = new AccessQuestion(_caller.Access is null ? null : _caller.Name, action, _name, target, _request)
        {
            DeletesUnversioned = action == S3Action.DeleteObject && Bucket!.Versioning != Versioning.Enabled,
        };
        PolicyEffect effect = policy.Evaluate(question, Rules.Block.HasFlag(PublicAccessBlock.RestrictPublicBuckets));
        return effect == PolicyEffect.None ? null : effect == PolicyEffect.Allow;
    }

    // UTF-8 has no byte FF.
    private static byte[] EndOf(byte[] prefix) => [.. prefix.AsSpan(..^1), (byte)(prefix[^1] + 1)];
}
