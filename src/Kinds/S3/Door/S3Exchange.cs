using System.Net;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Http1;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Payloads;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Door;

/// <summary>One request and its response, as a handler sees them.</summary>
/// <param name="session">The connection.</param>
internal sealed class S3Exchange(S3Session session) : IDisposable
{
    private RequestBody? _body;
    private TimeSpan _chunkTime;

    /// <summary>The connection.</summary>
    public S3Session Session => session;

    /// <summary>The keyspace.</summary>
    public S3Keyspace Keyspace => session.Keyspace;

    /// <summary>The head. Authentication removes the parameters of a signature from it.</summary>
    public HttpRequest Request { get; } = session.TakeHead();

    /// <summary>The response.</summary>
    public HttpResponse Response => session.Response;

    /// <summary>The request's id.</summary>
    public ulong Number { get; } = session.Keyspace.NewRequestId();

    /// <summary>The value of <c>x-amz-request-id</c>.</summary>
    public string Id => field ??= $"{Number:X16}";

    /// <summary>When the request arrived.</summary>
    public DateTimeOffset Now { get; } = session.Keyspace.Scheduler.ClientTime;

    /// <summary>The HTTP method.</summary>
    public string Method => Request.Method;

    /// <summary>The bucket's name, or an empty string.</summary>
    public string Bucket { get; set; } = "";

    /// <summary>The object's key, or an empty string.</summary>
    public string Key { get; set; } = "";

    /// <summary>True if the Host header names the bucket.</summary>
    public bool IsVirtualHost { get; set; }

    /// <summary>The operation's place in the table, or -1 while it is not known.</summary>
    public int Operation { get; set; } = -1;

    /// <summary>Stands for the request's lines in the audit log.</summary>
    public AuditReceipt AuditLines { get; set; }

    /// <summary>True once the audit log has been told of the request's end.</summary>
    public bool IsAudited { get; set; }

    /// <summary>The sender.</summary>
    public KeyCaller Caller { get; set; } = KeyCaller.Anonymous;

    /// <summary>The client's address.</summary>
    public IPAddress RemoteAddress => session.RemoteAddress;

    /// <summary>True if the client's connection is encrypted.</summary>
    public bool IsTls => session.Port?.Scheme == "s3s";

    /// <summary>True if the console of a member has sent the request.</summary>
    public bool IsDashboard => session.Port?.Scheme == HttpDoorClient.Scheme;

    /// <summary>The connection's memory.</summary>
    public MemoryClient Memory => session.Memory;

    /// <summary>Cancelled when the client is gone.</summary>
    public CancellationToken Gone => session.Transport.Gone;

    /// <summary>The index. It stays the same even if the keyspace is created again during the request.</summary>
    public ShardId Shard { get; set; }

    /// <summary>Stores and reads the bodies that are not inline.</summary>
    public IBodyStore Bodies => Keyspace.BodiesOf(Shard);

    /// <summary>A linearizable view. Reading the body, proposing and sending release it.</summary>
    public IReadView View => session.View ?? throw new InvalidOperationException("The view was released.");

    /// <summary>The shard's clock at the time of <see cref="View"/>.</summary>
    public long Clock { get; private set; }

    /// <summary>Where the time went in the node, if it has reported that.</summary>
    public RequestTimes? Times { get; private set; }

    /// <summary>Where the time went outside the node.</summary>
    public RequestWaits Waits => session.Transport.Waits with { Chunks = _chunkTime };

    /// <summary>The encoded bytes from which <see cref="Body"/> is made at its first use.</summary>
    public ByteSource Source { get; set; } = session.Transport;

    /// <summary>The decoded body.</summary>
    public RequestBody Body =>
        _body ??= new(Source, new PayloadClaims(Request), session.Authenticator.Chain, Memory, Gone)
        {
            Beginning = ReleaseView,
        };

    // A clock that stands still while the member waits for the client.
    private TimeSpan OwnTime => Keyspace.Scheduler.GetElapsedTime(0) - Waits.Receive - Waits.Send;

    // Only a small request for one object may continue on a thread of the node.
    private IInlineCaller? Inline =>
        Key.Length > 0 && Method != "POST" && Request.ContentLength <= RequestMemory.SmallBytes ? session : null;

    /// <inheritdoc cref="HttpRequest.Header"/>
    public string? Header(string name) => Request.Header(name);

    /// <inheritdoc cref="HttpRequest.Query"/>
    public string? Query(string name) => Request.Query(name);

    /// <inheritdoc cref="S3Keyspace.NewBodyId"/>
    public BodyId NewBodyId(ushort slot, uint epoch) => Keyspace.NewBodyId(slot, epoch);

    /// <inheritdoc cref="S3Session.ReleaseView"/>
    public void ReleaseView() => session.ReleaseView();

    /// <summary>Replaces <see cref="View"/> by a new linearizable view.</summary>
    public async ValueTask RefreshViewAsync()
    {
        ReleaseView();
        ReadResult read =
            await Keyspace.ShardClient.OpenAsync(Shard, ReadLevel.Linearizable, Inline).ConfigureAwait(false);
        (Times, Clock) = (read.Times ?? Times, read.Clock);
        session.View = read.View ?? throw S3Exception.Of(
            read.Outcome == RequestOutcome.Unknown ? RequestOutcome.NoLeader : read.Outcome, Keyspace.HoldReason);
    }

    /// <summary>Opens a new view, and updates <see cref="Caller"/> from it.</summary>
    /// <exception cref="S3Exception">The credentials are no longer valid.</exception>
    public async ValueTask ReauthenticateAsync()
    {
        await RefreshViewAsync().ConfigureAwait(false);
        session.Authenticator.Renew(this);
    }

    /// <summary>Proposes a command to the index, and returns the reply.</summary>
    /// <exception cref="S3Exception">The command was not applied, or its outcome is unknown.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        ReleaseView();
        ProposeResult result =
            await Keyspace.ShardClient.ProposeHereAsync(Shard, command, Inline, Gone).ConfigureAwait(false);
        Times = result.Times ?? Times;
        return result.Outcome == RequestOutcome.Done ? result.Reply : throw S3Exception.Of(result.Outcome);
    }

    /// <summary>Counts the time until disposal as time for chunks, without the waits for the client.</summary>
    /// <param name="hasChunks">False for a body that the index holds, which is not timed.</param>
    public ChunkTimer TimeChunks(bool hasChunks) => hasChunks ? new(this, OwnTime) : default;

    /// <summary>Continues on a thread that long work may hold up.</summary>
    public ThreadChange LeaveThread() => new(Keyspace.Scheduler.HasThreads);

    /// <inheritdoc/>
    public void Dispose()
    {
        ReleaseView();
        _body?.Dispose();
        Memory.Requests.Shrink(0);
        Memory.Replies.Shrink(0);
        Memory.Scratch.Shrink(0);
    }

    /// <summary>See <see cref="TimeChunks"/>.</summary>
    internal readonly struct ChunkTimer(S3Exchange? exchange, TimeSpan begun) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose()
        {
            if (exchange is not null) { exchange._chunkTime += exchange.OwnTime - begun; }
        }
    }
}
