using System.Text;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>DeleteObject and DeleteObjects.</summary>
internal static class Deletes
{
    private const int MaxETagBytes = 64;

    /// <summary>Serves DeleteObject.</summary>
    public static async ValueTask OneAsync(ApiCall call)
    {
        const string SizeHeader = "x-amz-if-match-size";
        CheckBypass(call);
        long? size = ApiCall.ParseNumber(call.Request.Header(SizeHeader), SizeHeader);
        Conditions conditions = ConditionHeaders.OfWrite(call.Request) with { IfSize = size };
        IndexReply reply = await call.CommitAsync(() =>
            new DeleteObjects(call.Bucket.Ref, [new(call.Key, call.Version, conditions, call.BypassesGovernance)]))
            .ConfigureAwait(false);
        DeleteResult result = reply.Deleted[0];
        if (result.Status == IndexStatus.PreconditionFailed) { throw ConditionHeaders.Failure(conditions); }
        if (result.Status != IndexStatus.Ok) { throw ApiErrors.Of(result.Status); }
        if (result.Marker is not null) { call.Response.Header("x-amz-delete-marker", "true"); }
        ObjectHeaders.WriteVersion(call.Response, result.Marker ?? call.Version);
        await call.Response.SendAsync(204).ConfigureAwait(false);
    }

    /// <summary>Serves DeleteObjects. It authorizes each key, and deletes the permitted ones in one command.</summary>
    public static async ValueTask ManyAsync(ApiCall call)
    {
        XmlInput document = await call.ReadXmlAsync("Delete").ConfigureAwait(false);
        bool isQuiet = document.Flag("Quiet");
        Item[] items = document.All("Object").Count() is > 0 and <= IndexLimits.Batch
            ? [.. document.All("Object").Select(Read)]
            : throw XmlInput.Malformed($"The document must list from 1 to {IndexLimits.Batch} objects.");

        // Scripts that empty any bucket, such as that of Ceph's tests, send the header with the ids of all versions.
        if (items.All(static item => item.Version is null)) { CheckBypass(call); }
        if (call.Access.ReadsTags) { await call.RenewAsync().ConfigureAwait(false); }

        // A client without any right must not be able to fill the log with empty commands.
        DeleteTarget?[] targets = new DeleteTarget?[items.Length];
        IndexReply reply = !items.Any(item => Permit(call, item) is not null)
            ? new(IndexStatus.Ok)
            : await call.CommitAsync(() =>
            {
                targets = [.. items.Select(item => Permit(call, item))];
                return new DeleteObjects(call.Bucket.Ref, [.. targets.OfType<DeleteTarget>()]);
            }).ConfigureAwait(false);

        var xml = new XmlOutput("DeleteResult");
        int next = 0;
        foreach ((Item item, DeleteTarget? target) in items.Zip(targets))
        {
            DeleteResult result = target is null ? default : reply.Deleted[next++];
            S3Exception? error = target is null
                ? item.Problem ?? ApiErrors.Denied(S3Action.DeleteObject, item.Target.Version)
                : result.Status == IndexStatus.Ok ? null
                : ApiErrors.Of(result.Status);
            AuditedRequests.RecordDeletion(call.Exchange, item.Target.Key, item.Version, error?.Error);
            if (error is null && isQuiet) { continue; }
            xml.Open(error is null ? "Deleted" : "Error").Add("Key", item.Target.Key).Add("VersionId", item.Version)
                .Add("Code", error?.Error.Code).Add("Message", error?.Message);
            if (result.Marker is { } id) { xml.Add("DeleteMarker", true).Add("DeleteMarkerVersionId", id.ToString()); }
            xml.Close();
        }

        await call.SendAsync(xml).ConfigureAwait(false);
    }

    private static void CheckBypass(ApiCall call)
    {
        if (call.Request.Header(ApiCall.BypassHeader) is null || call.Bucket.HasObjectLock) { return; }
        throw ApiErrors.InvalidArgument($"{ApiCall.BypassHeader} is only applicable to Object Lock enabled buckets.")
            .WithArgument(ApiCall.BypassHeader);
    }

    private static Item Read(XmlInput element)
    {
        string key = element.Required("Key");
        string? version = element.Value("VersionId") is [_, ..] named ? named : null;
        var conditions = new Conditions(element.Value("ETag"), IfSize: element.Number("Size"));
        bool hasVersion = VersionId.TryParse(version, out VersionId id);
        S3Exception? problem =
            key.Length == 0 ? ApiErrors.InvalidArgument("The key is empty.")
            : Encoding.UTF8.GetByteCount(key) > IndexLimits.KeyBytes ? new(S3Error.KeyTooLongError)
            : version is not null && !hasVersion ? new(S3Error.NoSuchVersion)
            : Encoding.UTF8.GetByteCount(conditions.IfMatch ?? "") > MaxETagBytes ? new(S3Error.PreconditionFailed)
            : element.Child("LastModifiedTime") is not null ? ApiErrors.NotImplemented("conditions on an exact time")
            : null;
        return new(new(key, hasVersion ? id : null, conditions), version, problem);
    }

    private static DeleteTarget? Permit(ApiCall call, Item item)
    {
        if (item.Problem is not null) { return null; }
        (BucketAccess access, string key, VersionId? version) = (call.Access, item.Target.Key, item.Target.Version);
        AccessTarget target = access.ReadsTags ? access.TargetOf(call.View, key, version) : new(key, version);
        target = target with { IfMatch = item.Target.Conditions.IfMatch };
        bool bypasses = call.AsksForBypass && access.Allows(S3Action.BypassGovernanceRetention, target);
        bool reads = ConditionHeaders.NamesETag(item.Target.Conditions.IfMatch);
        bool isAllowed =
            access.Allows(S3Action.DeleteObject, target) && (!reads || access.Allows(S3Action.GetObject, target));
        return isAllowed ? item.Target with { BypassesGovernance = bypasses } : null;
    }

    private sealed record Item(DeleteTarget Target, string? Version, S3Exception? Problem);
}
