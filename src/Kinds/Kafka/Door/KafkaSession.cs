using System.Collections.Immutable;
using System.Net;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Door.Fetching;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door;

/// <summary>A client's connection, as those who serve its requests see it.</summary>
/// <param name="keyspace">Its port's keyspace.</param>
/// <param name="listener">The port's name among those of a node; see <see cref="KafkaServer"/>.</param>
/// <param name="remote">Where the client is.</param>
/// <param name="gone">Cancelled when the client is gone, or the server stops.</param>
/// <param name="local">The address that it came to.</param>
internal sealed class KafkaSession(KafkaKeyspace keyspace, string listener, EndPoint? remote, CancellationToken gone, EndPoint? local = null) : IInlineCaller
{
    private const int WriterBytes = 256; // About the size of a spare writer.
    private const byte Format = 1; // Of what members tell each other.

    private readonly Stack<WireWriter> _writers = [];
    private KafkaKeyspace? _keyspace;
    private MemoryClient? _memory;
    private SaslLogin? _login;
    private FetchSession? _fetches;
    private RequestTimes? _times;
    private ProposalOrder _order = new();
    private Dictionary<ShardId, ProposalOrder>? _shardOrders;
    private bool _hadUnknownOutcome;

    /// <summary>Its port's keyspace, as far as the client may use it.</summary>
    public KafkaKeyspace Keyspace => _keyspace ??= keyspace.For(this);

    /// <summary>The connection's memory.</summary>
    public MemoryClient Memory => _memory ??= new(keyspace, Address, Disconnect);

    /// <summary>Closes the connection. Default: does nothing.</summary>
    public Action Disconnect { get; init; } = static () => { };

    /// <summary>How the client logs in.</summary>
    public SaslLogin Login => _login ??= new(this, keyspace);

    /// <summary>The connection's fetch session.</summary>
    public FetchSession Fetches => _fetches ??= new(keyspace, Gone);

    /// <summary>Applies the keyspace's limits to the connection.</summary>
    public SessionThrottle Throttle => field ??= new(keyspace.Throttle, keyspace.Scheduler);

    /// <summary>Learns how the client places its keys.</summary>
    public KeyWitness Keys => field ??= new(this);

    /// <summary>Who the client is.</summary>
    public StreamCaller Caller { get; set; } = StreamCaller.Nobody;

    /// <summary>True if the client has yet to log in, as far as this node knows.</summary>
    public bool IsStranger => Caller.User.Length == 0 && keyspace.Access.WasOn;

    /// <summary>The member's audit log.</summary>
    public AuditLog AuditLog => keyspace.Audit;

    /// <summary>True while the audit log refuses produced batches.</summary>
    public bool RefusesWrites => AuditLog.Refuses(AuditClass.Write, keyspace.Name);

    /// <summary>Records a request of this client in the audit log.</summary>
    /// <param name="name">The name of the event.</param>
    /// <param name="sort">Its class.</param>
    /// <param name="error">What the client is told.</param>
    /// <param name="user">The name that it logs in with; null: its user.</param>
    /// <param name="details">What the request named.</param>
    public AuditReceipt Audit(
        string name, AuditClass sort, StreamError error, string? user = null, params ImmutableArray<LogField> details)
    {
        AuditOutcome outcome = CallAudit.OutcomeOf(error);
        user ??= ClusterUser.Shown(Caller.User);
        return keyspace.Audit.Write(new(name, KafkaKind.Machine.Name, keyspace.Name, user, Host, outcome)
        {
            Class = sort,
            MayBePartial = sort == AuditClass.Write && details.Length > 1 && AuditLog.RecordsData(keyspace.Name),
            Reason = error == StreamError.None ? null : error.ToString(),
            Details = details,
        });
    }

    /// <summary>The port's name among those of a node.</summary>
    public string Listener { get; } = listener;

    /// <summary>Where the client is.</summary>
    public string Address { get; } = remote?.ToString() ?? "?:0";

    /// <summary>The same without the port.</summary>
    public string Host { get; } = remote is IPEndPoint { Address: var address } ? (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString() : "?";

    /// <summary>The address that it came to.</summary>
    public string LocalAddress => local?.ToString() ?? "";

    /// <summary>True if ApiVersions has named librdkafka, or one of the clients that wrap it.</summary>
    public bool IsLibrdkafka { get; set; }

    /// <summary>What the client calls itself.</summary>
    public string ClientId { get; set; } = "";

    /// <inheritdoc cref="Machine.Groups.ConsumerReport.SessionTimeout"/>
    public int? ConsumerSessionTimeout { get; set; }

    /// <summary>
    /// True for the dashboard and the <c>quorate stream</c> commands. They do not follow a partition's leader, so this
    /// member reaches the shards that it lacks for them.
    /// </summary>
    public bool UsesOneMember => ClientId == Listings.CommandLineClientId;

    /// <summary>True if its last fetch only shows records, and builds no copy from them.</summary>
    public bool IsBrowsing { get; set; }

    /// <summary>For the shard of each change topic, the compaction whose state this client has begun to read.</summary>
    public Dictionary<ShardId, long> StateRevisions => field ??= [];

    /// <summary>True if the client should look for another member, because this one cannot reach a quorum.</summary>
    public bool IsStranded => !UsesOneMember && BrokerList.IsCutOff(keyspace, keyspace.Find());

    /// <summary>Of which transactions the client has heard at this connection.</summary>
    public HeardTransactions Heard { get; } = new();

    /// <summary>The offsets that the client is about to send, on any connection; null if there are none.</summary>
    public AwaitedOffsets? AwaitedOffsets { get; set; }

    /// <summary>Cancelled when the client is gone, or the server stops.</summary>
    public CancellationToken Gone { get; } = gone;

    /// <summary>True if the connection has to go on at another member, and can: not between the two halves of a login.</summary>
    public bool MustMove => keyspace.IsElsewhere && _login is not { IsUnderWay: true };

    /// <summary>What the door there must know. The rest of what a connection knows is only to save time.</summary>
    /// <param name="rest">What has come and was not looked at.</param>
    public ReadOnlyMemory<byte> TellNext(ReadOnlySpan<byte> rest)
    {
        var known = new ByteWriter(64 + rest.Length);
        known.U8(Format);
        known.Text(Caller.User);
        known.VarInt(Caller.Password);
        known.Raw(rest);
        return known.WrittenMemory;
    }

    /// <summary>Takes over what another member's door has told.</summary>
    /// <returns>The requests that nobody has served yet.</returns>
    public ReadOnlyMemory<byte> GoOn(ReadOnlyMemory<byte> known)
    {
        var reader = new ByteReader(known.Span);
        if (reader.U8() != Format)
        {
            throw new MalformedRequestException(
                "another member forwarded a client in a format that this version does not support");
        }

        (string user, long password) = (reader.Text(), reader.VarInt());
        if (user.Length > 0) { Caller = new StreamCaller(user, password, Host); }
        return known[reader.Offset..];
    }

    /// <summary>Waits for something, for so long at most. No timer is left behind: consumers wait thousands of times a second.</summary>
    /// <exception cref="OperationCanceledException">The client is gone.</exception>
    public async ValueTask WaitAsync(Task something, TimeSpan patience)
    {
        await something.WaitAsync(patience, keyspace.Scheduler, Gone).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Gone.ThrowIfCancellationRequested();
    }

    /// <summary>The node has told where the time of a request went that is alone under way: any but Produce.</summary>
    public void Note(RequestTimes? times) => _times = times ?? _times;

    /// <summary>What was noted since the last call.</summary>
    public RequestTimes? TakeTimes()
    {
        RequestTimes? times = _times;
        _times = null;
        return times;
    }

    /// <summary>For an answer. Only who reads the connection asks.</summary>
    public WireWriter TakeWriter()
    {
        WireWriter writer = _writers.TryPop(out WireWriter? kept) ? kept : new WireWriter();
        (writer.Share, writer.ThrottleMilliseconds) = (Memory.Replies, 0);
        return writer;
    }

    /// <summary>An answer was sent.</summary>
    public void GiveBack(WireWriter writer)
    {
        writer.Bytes.Clear();
        writer.Trim(Memory);
        if (_writers.Count < Memory.KeptBytes / WriterBytes) { _writers.Push(writer); }
        Memory.Replies.Shrink(0);
    }

    /// <summary>
    /// True if a produce request with an unknown outcome could still be stored behind a later one. Only this member can
    /// prevent that, and only with a leader that keeps orders.
    /// </summary>
    public bool CannotKeepOrder =>
        _hadUnknownOutcome && (MustMove || keyspace.Node.Level < FeatureLevel.OrderedForwarding);

    /// <summary>All requests that have arrived are answered, so a failure among them affects no later one.</summary>
    public void NoteIdle()
    {
        if (_order.IsBroken) { _order = new(); }
        if (_shardOrders is null) { return; }
        foreach ((ShardId shard, ProposalOrder order) in _shardOrders)
        {
            if (order.IsBroken) { _shardOrders.Remove(shard); }
        }
    }

    /// <summary>
    /// Proposes batches, which take effect in the order of the calls. Once a call has failed, later ones fail too,
    /// until <see cref="NoteIdle"/>. Any thread may write the answer.
    /// </summary>
    /// <param name="buffers">The command.</param>
    /// <param name="shard">The shard of its partitions; null for the first or only shard.</param>
    /// <returns>What a client is told if nothing came of it; None if it was applied: the reply is in the buffers. And where the time went.</returns>
    public ValueTask<(StreamError Error, RequestTimes? Times)> ProposeAsync(ProposalBuffers buffers, ShardId? shard) =>
        shard is { } other ? ProposeToOtherAsync(buffers, other) : ProposeToFirstAsync(buffers);

    // Such a shard has no users. ProduceRoute has authorized the client.
    private async ValueTask<(StreamError, RequestTimes?)> ProposeToOtherAsync(ProposalBuffers buffers, ShardId shard)
    {
        _shardOrders ??= [];
        if (!_shardOrders.TryGetValue(shard, out ProposalOrder? order)) { _shardOrders[shard] = order = new(); }
        if (order.IsBroken) { return (StreamError.NotLeaderOrFollower, null); }
        if (RefusesWrites) { return Ended(order, StreamError.StorageError, null); }
        if (keyspace.Node.CanServe(shard))
        {
            buffers.Order = order;
            ProposeResult result =
                await keyspace.ShardClient.ProposeHereAsync(shard, buffers, this, Gone).ConfigureAwait(false);
            return Ended(order, KafkaKeyspace.ErrorOf(result.Outcome), result.Times);
        }

        // Commands that other members propose have no order, so clients that pipeline must go there themselves.
        if (!UsesOneMember) { return Ended(order, StreamError.NotLeaderOrFollower, null); }
        ProposeResult sent =
            await keyspace.ShardClient.ProposeAsync(shard, buffers.Command.ToArray(), stop: Gone).ConfigureAwait(false);
        buffers.Reply.Clear();
        buffers.Reply.Raw(sent.Reply.Span);
        return Ended(order, KafkaKeyspace.ErrorOf(sent.Outcome), sent.Times);
    }

    private async ValueTask<(StreamError, RequestTimes?)> ProposeToFirstAsync(ProposalBuffers buffers)
    {
        ProposalOrder order = _order;
        if (keyspace.Find() is not { } shard) { return Ended(order, StreamError.NotLeaderOrFollower, null); }
        if (order.IsBroken) { return (StreamError.NotEnoughReplicas, null); }
        if (RefusesWrites) { return Ended(order, StreamError.StorageError, null); }

        // A user's commands are always signed: one that had to be proposed again with a signature would lose its place.
        if (keyspace.Access.WasOff && Caller.User.Length == 0)
        {
            buffers.Order = order;
            ProposeResult result =
                await keyspace.ShardClient.ProposeHereAsync(shard, buffers, this, Gone).ConfigureAwait(false);
            bool needsLogin = result.Outcome == RequestOutcome.Done && buffers.Reply.Length == 0;
            if (needsLogin) { throw KafkaKeyspace.NotLoggedIn(); }
            return Ended(order, KafkaKeyspace.ErrorOf(result.Outcome), result.Times);
        }

        (StreamError error, ReadOnlyMemory<byte> reply, RequestTimes? times) =
            await Keyspace.ProposeSignedAsync(shard, buffers.Command.WrittenMemory, order, Gone).ConfigureAwait(false);
        buffers.Reply.Clear();
        buffers.Reply.Raw(reply.Span);
        return Ended(order, error, times);
    }

    private (StreamError, RequestTimes?) Ended(ProposalOrder order, StreamError error, RequestTimes? times)
    {
        // What the state machine refuses, such as a user without permission, concerns that request alone.
        if (error is StreamError.RequestTimedOut or StreamError.NotEnoughReplicas or StreamError.NotLeaderOrFollower
            or StreamError.StorageError)
        {
            order.MarkBroken();
        }

        if (error == StreamError.RequestTimedOut) { _hadUnknownOutcome = true; }
        return (error, times);
    }
}
