using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Handlers;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Door.Locks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Events;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api;

/// <summary>An authorized request, with the steps that its handler needs.</summary>
internal sealed class ApiCall
{
    /// <summary>The header that asks to bypass governance retention.</summary>
    public const string BypassHeader = "x-amz-bypass-governance-retention";

    private const int MaxAttempts = 16;
    private const int TreeBytesPerXmlByte = 6;

    private readonly S3Operation _operation;
    private AccessTarget _target;
    private AccessStamp? _stamp;
    private bool _onlyAdds;

    private ApiCall(S3Exchange exchange, S3Operation operation)
    {
        (Exchange, _operation) = (exchange, operation);
        Version = operation.Action?.VersionName is null ? null : ParseVersion(exchange.Query("versionId"));
        Access = AccessTo(exchange.Bucket);
    }

    /// <summary>The request and its response.</summary>
    public S3Exchange Exchange { get; }

    /// <inheritdoc cref="S3Exchange.Request"/>
    public HttpRequest Request => Exchange.Request;

    /// <inheritdoc cref="S3Exchange.Response"/>
    public HttpResponse Response => Exchange.Response;

    /// <inheritdoc cref="S3Exchange.View"/>
    public IStoreReader View => Exchange.View;

    /// <inheritdoc cref="S3Exchange.Key"/>
    public string Key => Exchange.Key;

    /// <summary>The version that the request names, or null.</summary>
    public VersionId? Version { get; }

    /// <summary>What the caller may do in the request's bucket.</summary>
    public BucketAccess Access { get; private set; }

    /// <summary>The bucket as of the latest authorization. It throws if there is none.</summary>
    public Bucket Bucket => Access.RequireBucket();

    /// <summary>The bucket's lifecycle rules, if it has any and the request names an object.</summary>
    public LifecycleRules? Lifecycle { get; private set; }

    /// <summary>The tags that the request sets, which a policy can ask about.</summary>
    public ImmutableArray<NamedValue> NewTags { get; set; } = [];

    /// <summary>True if the request asks to bypass governance retention.</summary>
    public bool AsksForBypass => IsTrue(Request.Header(BypassHeader));

    /// <summary>True if the request asks to bypass governance retention, and the caller may do so.</summary>
    public bool BypassesGovernance => AsksForBypass && Allows(S3Action.BypassGovernanceRetention);

    /// <summary>True if all members understand what <see cref="FeatureLevel.BucketSettings"/> stores.</summary>
    public bool IsUpgraded => Exchange.Keyspace.Node.Level >= FeatureLevel.BucketSettings;

    /// <summary>True if every object is encrypted at rest.</summary>
    public bool IsEncrypted => Exchange.Keyspace.Node.RequiresEncryption;

    /// <summary>Authorizes a request by its open view, before any of its body is read.</summary>
    public static ApiCall Begin(S3Exchange exchange, S3Operation operation)
    {
        var call = new ApiCall(exchange, operation);
        call.Authorize();
        AuditedRequests.Admit(exchange, operation);
        UnservedHeaders.Check(exchange.Request, call.Access.Rules.Block, call.IsEncrypted);
        if (operation.Action == S3Action.PutObject) { ConditionHeaders.CheckUpload(exchange.Request); }
        if (operation.ReportsEncryption && call.IsEncrypted)
        {
            call.Response.Header(BucketEncryption.Header, BucketEncryption.Algorithm);
        }

        return call;
    }

    /// <summary>Reads an optional version id.</summary>
    public static VersionId? ParseVersion(string? text) =>
        text is null ? null
        : VersionId.TryParse(text, out VersionId id) && !text.AsSpan().ContainsAnyInRange('A', 'F') ? id
        : throw ApiErrors.InvalidArgument("Invalid version id specified").WithArgument("versionId", text);

    /// <summary>True if a header or a parameter says so.</summary>
    public static bool IsTrue(string? text) => "true".Equals(text, StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads an optional header or parameter that is a number.</summary>
    public static long? ParseNumber(string? text, string name) => string.IsNullOrEmpty(text)
        ? null
        : HttpSyntax.Number(text) ?? throw ApiErrors.InvalidArgument($"{name} must be a number and not negative.");

    /// <summary>Throws unless <see cref="IsUpgraded"/> is true.</summary>
    public void RequireUpgrade(string feature)
    {
        if (!IsUpgraded) { throw ApiErrors.NotImplemented($"{feature} until all members are upgraded"); }
    }

    /// <summary>Reads a parameter that limits a page.</summary>
    public int PageSize(string name, int max = IndexLimits.Batch) =>
        (int)Math.Min(ParseNumber(Request.Query(name), name) ?? max, max);

    /// <summary>Reads the caller's rights in any bucket from the view.</summary>
    public BucketAccess AccessTo(string bucket) => new(
        View, Exchange.Shard, Exchange.Keyspace.Policies, bucket, Exchange.Caller,
        new(Request, Exchange.RemoteAddress, Exchange.IsTls, Exchange.Now)
        {
            Operation = _operation.Name,
            Signature = Exchange.Session.Authenticator.Signature,
            TlsVersion = Exchange.Session.TlsVersion,
        });

    /// <summary>True if the caller may also do this to the request's object or bucket. It needs no view.</summary>
    public bool Allows(S3Action action) => Access.Allows(action, _target with { NewTags = NewTags });

    /// <summary>Throws unless <see cref="Allows"/> is true.</summary>
    public void Require(S3Action action) => Require(action, NewTags);

    /// <summary>Throws unless the caller may do this to an object that gets these tags.</summary>
    public void Require(S3Action action, ImmutableArray<NamedValue> tags) =>
        Access.Require(action, _target with { NewTags = tags });

    /// <summary>Throws unless the caller may do this to an object that gets this lock.</summary>
    public void Require(S3Action action, ObjectLock locked) =>
        Access.Require(action, _target with { NewLock = new(locked, Exchange.Now.ToUnixTimeMilliseconds()) });

    /// <summary>Opens a new view, and authenticates and authorizes the request by it.</summary>
    public async ValueTask RenewAsync()
    {
        await Exchange.ReauthenticateAsync().ConfigureAwait(false);
        await Exchange.LeaveThread();
        Access = AccessTo(Exchange.Bucket);
        Authorize();
    }

    /// <summary>Returns the requested version from the view. It throws for a delete marker.</summary>
    public ObjectVersion FindObject()
    {
        ObjectVersion? found = ObjectQueries.Find(View, Bucket, Key, Version);
        if (found is { IsMarker: false }) { return found; }
        if (found is null || Version is null) { Access.RequireSightOfAbsence(Key); }
        S3Exception error = ApiErrors.Of(ObjectQueries.WhyMissing(found, Version));
        if (found is null) { throw error; }
        throw error.WithHeader("x-amz-delete-marker", "true")
            .WithHeader(ObjectHeaders.VersionHeader, found.Version.ToString())
            .WithHeader("Last-Modified", $"{DateTimeOffset.FromUnixTimeMilliseconds(found.Modified.Wall):R}");
    }

    /// <summary>Refuses a delete marker even if the request names no version, as S3 does for tags and ACLs.</summary>
    public void RefuseMarker()
    {
        if (Version is not null || ObjectQueries.Find(View, Bucket, Key) is not { IsMarker: true }) { return; }
        Access.RequireSightOfAbsence(Key);
        throw new S3Exception(S3Error.MethodNotAllowed);
    }

    /// <summary>Returns a document of the bucket from the view, or throws the given error.</summary>
    public ReadOnlyMemory<byte> Document(BucketDocument kind, S3Error missing) =>
        (BucketQueries.Document(View, Bucket, kind) ?? throw new S3Exception(missing)).Bytes;

    /// <summary>Stores a document of the bucket, or deletes it if it is empty, and sends the response.</summary>
    public ValueTask SetDocumentAsync(BucketDocument kind, ReadOnlyMemory<byte> bytes) =>
        CommitAndSendAsync(bytes.IsEmpty ? 204 : 200, () => new SetDocument(Bucket.Ref, kind, bytes));

    /// <summary>Commits a command, and sends a response without a body.</summary>
    public async ValueTask CommitAndSendAsync(int status, Func<IndexCommand> build)
    {
        ObjectHeaders.WriteVersion(Response, (await CommitAsync(build).ConfigureAwait(false)).Version);
        await Response.SendAsync(status).ConfigureAwait(false);
    }

    /// <summary>Commits a command, or throws the reason why the index has refused it.</summary>
    /// <param name="build">
    /// Makes the command and checks any further permissions. If users or bucket settings change before the commit, the
    /// request is authorized again and this runs again.
    /// </param>
    /// <param name="offered">The command's body. It is dropped only if the index has certainly not taken it.</param>
    public async ValueTask<IndexReply> CommitAsync(Func<IndexCommand> build, StoredBody? offered = null)
    {
        bool mayBeTaken = false;
        try
        {
            for (int attempt = 0; attempt < MaxAttempts; attempt++)
            {
                if (attempt > 0) { await RenewAsync().ConfigureAwait(false); }
                ReadOnlyMemory<byte> command = Encode(_onlyAdds ? AddOnly.Restrict(build()) : build());
                mayBeTaken = true;
                var reply = IndexReply.Read((await Exchange.ProposeAsync(command).ConfigureAwait(false)).Span);
                if (reply.Status == IndexStatus.Ok) { return reply; }
                if (reply.Status != IndexStatus.AccessChanged) { throw Refusal(reply.Status); }
                mayBeTaken = false;
            }

            throw ApiErrors.Of(IndexStatus.AccessChanged);
        }
        catch (S3Exception e) when (offered is not null && (!mayBeTaken || IsLackOfRoom(e.Error)))
        {
            Exchange.Bodies.Abandon(offered);
            throw;
        }
    }

    /// <summary>Reads the body as a document with this root element.</summary>
    public async ValueTask<XmlInput> ReadXmlAsync(string root) => await TryReadXmlAsync(root).ConfigureAwait(false)
        ?? throw XmlInput.Malformed($"The request needs a {root} document.");

    /// <summary>Does the same, but returns null for an empty body.</summary>
    public async ValueTask<XmlInput?> TryReadXmlAsync(string root)
    {
        ReadOnlyMemory<byte> bytes = await Exchange.Body.ReadAllAsync(XmlInput.MaxBytes).ConfigureAwait(false);
        if (bytes.IsEmpty) { return null; }
        if (bytes.Length * TreeBytesPerXmlByte is var size && size > Exchange.Memory.SmallBytes)
        {
            await Exchange.Memory.Scratch.GrowAsync(size, Exchange.Gone).ConfigureAwait(false);
        }

        await Exchange.LeaveThread();
        var document = XmlInput.Parse(bytes.Span);
        return document.Name == root ? document : throw XmlInput.Malformed($"The root element must be {root}.");
    }

    /// <summary>Sends a document with the status 200.</summary>
    public async ValueTask SendAsync(XmlOutput document)
    {
        await Response.SendAsync(200, document.Finish(), "application/xml").ConfigureAwait(false);
        document.Release();
    }

    /// <summary>Sends a page that is built from the view. A wait for memory holds neither page nor view.</summary>
    public async ValueTask SendPageAsync(Func<ApiCall, XmlOutput> build)
    {
        while (true)
        {
            XmlOutput page =
                await Exchange.Keyspace.Scans.RunOnceAsync(() => build(this), Exchange.Gone).ConfigureAwait(false);
            int size = page.Finish().Length;
            if (size <= Exchange.Memory.SmallBytes || Exchange.Memory.Replies.TryGrow(page.Capacity))
            {
                await SendAsync(page).ConfigureAwait(false);
                return;
            }

            size = page.Capacity;
            page.Release();
            Response.Clear();
            Exchange.ReleaseView();
            await Exchange.Memory.Replies.GrowAsync(size, Exchange.Gone).ConfigureAwait(false);
            await RenewAsync().ConfigureAwait(false);
        }
    }

    // These refusals are certain, and they are the ones after which the space is needed soon.
    private static bool IsLackOfRoom(S3Error error) =>
        error == S3Error.InsufficientStorage || error == S3Error.SlowDown;

    private S3Exception Refusal(IndexStatus status) => status != IndexStatus.PreconditionFailed ? ApiErrors.Of(status)
        : _onlyAdds && Request.Header("if-none-match") != "*" ? AddOnly.Denial()
        : ConditionHeaders.Failure(ConditionHeaders.OfWrite(Request));

    private void Authorize()
    {
        if (_operation.Action is not { } action) { return; }
        if (_operation.Method is not ("GET" or "HEAD")) { _stamp = AccessStamp.Read(View); }
        _target = Access.TargetOf(View, Key, Version);
        Lifecycle = Key.Length > 0 && Access.Bucket is { } bucket
            ? Exchange.Keyspace.Lifecycles.Find(Exchange, bucket)
            : null;
        if (action == S3Action.PutObject) { ReadSettingsOfWrite(); }
        if (!(_operation.ChecksLater ? Access.MayAllowSomething : Allows(action)))
        {
            throw Access.Denial(action, Version);
        }

        _onlyAdds = action == S3Action.PutObject && !Access.MayReplace(_target with { NewTags = NewTags });
        if (_onlyAdds) { AddOnly.RequireNoHiddenVersion(View, Access.Bucket, Key); }
        if (action.Right == Right.WriteKey && Request.Query("uploadId") is { } text
            && UploadId.TryParse(text, out UploadId upload))
        {
            Access.RequireUseOfUpload(View, upload, action, _target with { NewTags = NewTags });
        }

        if ((action == S3Action.PutObject || action == S3Action.DeleteObject) && !_operation.ChecksLater
            && ConditionHeaders.NamesETag(Request.Header("if-match")))
        {
            Require(S3Action.GetObject);
        }

        if (Exchange.Bucket.Length == 0 || action == S3Action.CreateBucket) { return; }
        Owners.Check(Bucket, Request.Header("x-amz-expected-bucket-owner"));
    }

    // A policy must see the tags and the lock that the object gets, and not a header that the operation ignores.
    private void ReadSettingsOfWrite()
    {
        bool hasPolicy = Access.Rules.Policy is not null;
        if (Request.Query("uploadId") is not { } text)
        {
            NewTags = _operation.IsCopy && !CopySource.ReplacesTags(Request)
                ? []
                : TagSets.FromHeader(Request.Header("x-amz-tagging"));
            if (!hasPolicy) { return; }
            _target = _target with { NewLock = new(LockHeaders.Parse(this), Exchange.Now.ToUnixTimeMilliseconds()) };
        }
        else if ((hasPolicy || Lifecycle is not null) && UploadId.TryParse(text, out UploadId id))
        {
            Upload? upload = ObjectQueries.FindUpload(View, Bucket, Key, id);
            NewTags = upload?.Settings.Tags ?? [];
            _target = _target with
            {
                NewLock = upload is null ? null : new(upload.Settings.Lock, upload.Created.Wall),

                // An id that has parts is never given to another upload.
                IsRepetition = upload is null && _operation.Method == "POST"
                    && ObjectQueries.PartsOf(View, ObjectQueries.ContentOf(Bucket, id), after: 0, max: 1).Count > 0,
            };
        }
    }

    // The node may keep the bytes after an unknown outcome, so they are not pooled.
    private ReadOnlyMemory<byte> Encode(IndexCommand command)
    {
        const int UsualBytes = 384;
        ulong invocation = IndexCaller.InvocationOf(Exchange.Caller.User, Request.Header("amz-sdk-invocation-id"));
        var caller = new IndexCaller(
            _stamp, Exchange.Keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds(), invocation);
        var bytes = new ByteWriter(UsualBytes + Key.Length + ((command as PutObject)?.Body.Inline.Length ?? 0));
        (command with { Caller = caller, Grace = Exchange.Keyspace.Limits.Grace, Origin = OriginOf(command) })
            .Write(bytes);
        return bytes.WrittenMemory;
    }

    // If the bucket gets rules before the commit, its revision changes, and the command is built again.
    private EventOrigin? OriginOf(IndexCommand command) => Access.Bucket?.Has(BucketDocument.Notifications) != true
        ? null
        : new(
            Exchange.Number, Exchange.Caller.Name is [_, ..] name ? name : "Anonymous",
            Exchange.RemoteAddress.ToString(),
            command switch
            {
                PutObject when _operation.IsCopy => EventType.Copy,
                PutObject when Exchange.Method == "POST" => EventType.Post,
                SetTags when Exchange.Method == "DELETE" => EventType.DeleteTags,
                _ => null,
            })
        {
            Trace = Exchange.Keyspace.Node.Level >= FeatureLevel.EventTraces
                && Request.Header("x-amzn-trace-id") is { } trace && EventOrigin.IsTrace(trace)
                    ? trace
                    : "",
        };
}
