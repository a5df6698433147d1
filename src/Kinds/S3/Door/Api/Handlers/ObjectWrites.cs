using System.Collections.Immutable;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>PutObject, and what other writes share with it.</summary>
internal static class ObjectWrites
{
    /// <summary>Serves PutObject.</summary>
    public static async ValueTask PutAsync(ApiCall call)
    {
        RequireLength(call);
        await StoreAsync(call).ConfigureAwait(false);
        await call.Response.SendAsync(200).ConfigureAwait(false);
    }

    /// <summary>Stores the request's body as an object. It sets the response's headers, but sends nothing.</summary>
    public static async ValueTask<IndexReply> StoreAsync(ApiCall call)
    {
        ObjectSettings settings = ObjectHeaders.Permitted(call, ObjectHeaders.Read(call));
        Conditions conditions = ConditionHeaders.OfWrite(call.Request);
        call.Exchange.Body.Compute(call.Exchange.Body.Algorithm ?? StoredChecksums.Default);
        IndexReply reply = await ReceiveAsync(call, body =>
            new PutObject(call.Bucket.Ref, call.Key, body, ObjectHeaders.Permitted(call, settings), conditions))
            .ConfigureAwait(false);
        call.Response.Header("ETag", ObjectHeaders.Quoted(reply.ETag));
        StoredChecksums.Write(call.Response, reply.Checksum, StoredChecksums.TypeOf(reply.Checksum));
        Describe(call, reply, settings.Tags);
        return reply;
    }

    /// <summary>Receives the request's body, and commits the command that offers it to the index.</summary>
    public static async ValueTask<IndexReply> ReceiveAsync(ApiCall call, Func<NewBody, IndexCommand> build)
    {
        (S3Exchange exchange, RequestBody sent) = (call.Exchange, call.Exchange.Body);
        StoredChecksums.RequireStorable(call, sent.Algorithm);
        using var writer = new ObjectWriter(exchange.Keyspace, exchange.Shard, exchange.Gone);
        NewBody body;
        using (exchange.TimeChunks(sent.Length is null || sent.Length > exchange.Keyspace.Limits.InlineBytes))
        {
            body = (await writer.WriteAsync(call.View, call.Bucket, sent.Length, sent.ReadAsync).ConfigureAwait(false))
                .WithDigests(sent.Md5, sent.StoredChecksum);
        }

        return await call.CommitAsync(() => build(body), body.Stored).ConfigureAwait(false);
    }

    /// <summary>Adds the headers that every write of a version returns. S3 does not name a new null version.</summary>
    public static void Describe(ApiCall call, IndexReply reply, ImmutableArray<NamedValue> tags)
    {
        if (reply.Version is { IsNull: false }) { ObjectHeaders.WriteVersion(call.Response, reply.Version); }
        if (call.Lifecycle is null) { return; }
        var written = new ObjectVersion(call.Key) { Modified = reply.Time, Size = reply.Size, Tags = tags };
        LifecycleHandlers.AnnounceExpiration(call, written);
    }

    /// <summary>Refuses a request without any framing, which would otherwise store an empty body.</summary>
    public static void RequireLength(ApiCall call)
    {
        if (call.Request.ContentLength == 0 && call.Request.Header("content-length") is null)
        {
            throw new S3Exception(S3Error.MissingContentLength);
        }
    }
}
